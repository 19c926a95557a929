# SPDX-License-Identifier: GPL-2.0
# mypy: ignore-errors
"""Tests of scripts/check.py and scripts/lint.py. Each runs them in a small tree of its own."""
import os
import shutil
import subprocess
import sys
import tempfile
import time
import traceback
from pathlib import Path

SCRIPTS = Path(__file__).resolve().parents[2] / "scripts"
PASS = "echo ok 1; echo 1..1"
CPUS = len(os.sched_getaffinity(0))
sys.path[:0] = [str(SCRIPTS), str(SCRIPTS.parent / "selftests/torture")]


def write(name, text):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(text)
    os.chmod(name, 0o755)


def table(*tests, limit=3600):
    """Give check.py one step with these shell commands, which reads the directory src."""
    shutil.copytree(SCRIPTS / "checklib", "scripts/checklib")
    shutil.copy(SCRIPTS / "check.py", "scripts")
    write("scripts/deps.sh", "#!/bin/sh\ncat versions\n")
    write("scripts/checklib/costs.txt", "")
    write("versions", "1")
    write("scripts/build-clean.sh", '#!/bin/sh\necho "$@" >built; ! grep -s error src/input\n')
    with open("scripts/checklib/steps.py", "a") as steps:
        steps.write(f"STEPS = [Step('s', CHECK, '', lambda: [Test(f't{{i}}', ['sh', '-c', c], "
                    f"limit={limit}) for i, c in enumerate({tests!r})], 'target', inputs='src/')]")


def run(*argv, stdin="", **environment):
    done = subprocess.run(argv, input=stdin, text=True, stdout=subprocess.PIPE,
                          env={**os.environ, **environment})
    return done.returncode, done.stdout


def check(*words, **environment):
    return run("scripts/check.py", *words, **environment)


def run_in_project(program, *arguments):
    """Return the output of a Python program that imports the project's check.py and real steps."""
    return subprocess.check_output([sys.executable, "-Bc", program, *arguments], cwd=SCRIPTS.parent,
                                   text=True, env={**os.environ, "PYTHONPATH": str(SCRIPTS)})


def count(name):
    return len(Path(name).read_text().splitlines())


def test_a_step_builds_what_it_runs():
    table(f"echo >>runs; {PASS}")
    assert check("s")[0] == 0 and Path("built").read_text() == "target\n"
    write("src/input", "error")
    assert check("t0")[0] == 1 and count("runs") == 1


def test_check_all_repeats_a_test_only_if_an_input_has_changed():
    table(f"echo >>runs; {PASS}")
    check()
    write("elsewhere", "no input")
    status, output = check("all")
    assert status == 0 and "t0: 1 passed, 0 failed, 0 skipped; cached" in output
    assert count("runs") == 1
    for number, change in enumerate(("src/input", "src/new", "versions"), 2):
        write(change, "changed")
        check("all")
        check("all")
        assert count("runs") == number
    check("all", KVER="another")
    check("all", ALL="1")
    check()
    assert count("runs") == 7


def test_a_failed_or_skipped_test_is_repeated():
    table("echo >>runs; echo not ok 1; echo 1..1",
          "echo >>runs; echo ok 1; echo 'ok 2 # SKIP no tool'; echo 1..2")
    for _ in range(2):
        status, output = check("all")
        assert status == 1 and output.endswith("3 passed, 1 failed, 1 skipped\n")
    assert count("runs") == 4


def test_each_test_has_the_scripts_of_its_command_among_its_inputs():
    program = """if True:
        import re
        from checklib import memory, steps
        files = set(memory.tree_files())
        for step in steps.STEPS:
            for test in step.tests():
                for word in files & set(re.split(r"[ ;']", " ".join(test.command))):
                    if not re.match(step.inputs, word) and not re.match(test.inputs or "$", word):
                        print(test.name, word)
        """
    missing = run_in_project(program)
    assert not missing, missing


def test_an_edit_repeats_only_the_slow_steps_whose_subject_it_is():
    program = """if True:
        import re, sys
        import check
        for path in sys.argv[1:]:
            print(*{step.name for step, tests in check.select(["all"]) for test in tests
                    if re.match(step.inputs, path) or re.match(test.inputs or "$", path)})
        """
    slow = {"soak", "soak-delay", "ksft-tree", "debug-kernel", "other-kernels", "packages"}
    repeated = {
        "userspace/python/pbft_compare/plot.py": set(),
        "userspace/gateway/redis/local.c": set(),
        "selftests/torture/inject.c": set(),
        "Documentation/internals/protocol.rst": set(),
        "kmod/README": set(),
        "userspace/pbftd/app/reads.c": {"soak", "soak-delay", "ksft-tree"},
        "kmod/rx/receive.c": slow - {"soak-delay", "packages"},
        "kmod/core/timer.c": slow - {"packages"},
        "selftests/kselftest/journal/journal.sh": {"ksft-tree", "debug-kernel"},
        "scripts/packaging/systemd/pbft@.service": {"packages"},
    }
    assert all((SCRIPTS.parent / path).exists() for path in repeated)
    lines = run_in_project(program, *repeated)
    found = {path: slow & set(line.split()) for path, line in zip(repeated, lines.splitlines())}
    assert found == repeated, found


def test_check_all_runs_each_kselftest_in_the_installed_tree_once():
    program = """if True:
        import check
        from checklib import steps
        tests = [test for _, tests in check.select(["all"]) for test in tests]
        in_tree = [name for test in tests if test.name.startswith("ksft-tree-")
                   for name in test.command[3:]]
        assert sorted(in_tree) == steps.kselftest_names()
        assert "kselftest-journal" not in [test.name for test in tests]
        """
    run_in_project(program)


def test_the_tests_keep_what_make_has_built_without_a_warning():
    shutil.copy(SCRIPTS.parent / "Makefile", ".")
    write("scripts/packaging/install.mk", "")
    write("kmod/shared/release.h", "")
    write("clean.c", "int clean;\n")
    write("warns.c", "static int unused;\n")
    write("other.c", "int other;\n")

    def make(*words):
        subprocess.run(["make", "-s", "B=b", *words], check=True, stderr=subprocess.DEVNULL,
                       env={"PATH": os.environ["PATH"]})
        return sorted(path.stem for path in Path("b/obj").glob("*.o"))

    make("b/obj/clean.o", "b/obj/warns.o")
    assert make("b/obj/other.o", "OPT=-O0") == ["clean", "other", "warns"]
    assert make("strict", "WERROR=1") == ["clean"]
    assert make("strict", "WERROR=1", "OPT=-O0") == []


def test_a_pass_is_not_remembered_if_an_input_changed_meanwhile():
    table(f"echo >>runs; echo edited >src/input; {PASS}")
    for _ in range(2):
        write("src/input", "first")
        check("all")
    assert count("runs") == 2


def test_retries_and_passes_after_a_failure_are_reported():
    table(f"[ -e once ] || {{ touch once; exit 1; }}; {PASS}", f"echo '# retried 3 times'; {PASS}")
    check("all")
    status, output = check("all")
    assert status == 0 and "t0: passed only when repeated" in output
    assert "t1: retried 3 times" in output


def test_continuous_integration_outlasts_a_test_that_hangs():
    # It has 90 minutes, of which its tests need 47. Many tests run twice, once with a sanitizer.
    program = """if True:
        import check
        limits = {test.name: test.limit for _, tests in check.select(["check", "ci"])
                  for test in tests}
        assert limits["kselftest-basic"]
        assert not [name for name, limit in limits.items() if 2 * limit > (90 - 47) * 60]
        """
    run_in_project(program)


def test_a_wrong_plan_silence_an_exit_status_and_a_hang_are_failures():
    table("echo ok 1; echo 1..2", "true", f"{PASS}; exit 3", "echo 1..0")
    assert check()[1].endswith(" 4 failed, 0 skipped\n")
    shutil.rmtree("scripts")
    table(f"{PASS}; sleep 1000", limit=1)
    status, output = check()
    assert status == 1 and "t0: stopped after" in output


def test_a_test_that_is_stopped_may_clean_up():
    write("test", "trap 'sleep 1; touch cleaned; exit' TERM; touch began; sleep 1000 & wait")
    table("sh test; true")
    with subprocess.Popen("scripts/check.py", stdout=subprocess.DEVNULL) as process:
        while not Path("began").exists() and process.poll() is None:
            time.sleep(0.05)
        process.terminate()
    assert process.returncode == 1 and Path("cleaned").exists()


def test_an_orphan_is_killed_and_its_time_is_counted():
    burn = ("import os, time\nwhile time.process_time() < 1: pass\n"
            "open('pid', 'w').write(str(os.getpid())); time.sleep(1000)")
    table(f'(setsid python3 -c "{burn}" &); until [ -s pid ]; do sleep 0.1; done; {PASS}')
    lines = check()[1].splitlines()
    assert not Path("/proc", Path("pid").read_text()).exists()
    times = dict(line.split(None, 1) for line in Path("build/check/times.txt").open())
    assert float(times["t0"].split()[1]) >= 1
    heading = next(at for at, line in enumerate(lines) if "most expensive" in line)
    assert any(line.split()[0] == "t0" for line in lines[heading:])


def test_tests_start_beside_sleeping_ones_but_no_vm_beside_a_racing_test():
    from checklib.runner import MOST_TESTS, Test, fits
    plain, vm, racing = Test("", []), Test("", [], vm=True), Test("", [], vm=True, alone=True)
    assert fits(plain, [plain] * (CPUS - 1), idle=False)
    assert not fits(plain, [plain] * CPUS, idle=False)
    assert fits(plain, [plain] * CPUS, idle=True)
    assert not fits(plain, [plain] * MOST_TESTS, idle=True)
    assert fits(racing, [plain], idle=True) and fits(plain, [racing], idle=True)
    assert not fits(racing, [vm], idle=True) and not fits(vm, [racing], idle=True)


def test_nothing_runs_beside_the_soak():
    from checklib.runner import Test, fits
    from checklib.steps import STEPS
    soak = next(step for step in STEPS if step.name == "soak").tests()[0]
    plain = Test("", [])
    assert fits(soak, [], idle=False)
    assert not fits(soak, [plain], idle=True) and not fits(plain, [soak], idle=True)


def lint(*options, tool="1", files="a.c b.c", **environment):
    """Return the status of a linter that rejects the word bad, and the files that it got."""
    write("seen", "")
    write("linter", '#!/bin/sh\necho "$@" >>seen; ! grep -s bad "$@" </dev/null\n')
    status, _ = run(SCRIPTS / "lint.py", *options, "--batch=1", tool, "./linter",
                    stdin=files.replace(" ", "\n"), **environment)
    return status, " ".join(sorted(Path("seen").read_text().split()))


def test_a_file_is_linted_until_it_passes_and_again_after_a_change():
    write("a.c", "good")
    write("b.c", "bad")
    assert [lint(), lint()] == [(1, "a.c b.c"), (1, "b.c")]
    write("b.c", "mended")
    write("a.c", "good")
    assert [lint(), lint()] == [(0, "b.c"), (0, "")]
    assert lint(tool="2") == lint(ALL="1") == (0, "a.c b.c")


def test_another_clone_finds_the_results():
    for clone, linted in ("one", "a.c b.c"), ("../two", ""):
        os.mkdir(clone)
        os.chdir(clone)
        write("a.c", "good")
        write("b.c", "good")
        assert lint() == (0, linted)


def test_a_file_is_linted_again_when_something_that_it_includes_changes():
    for suffix, first, second in (
            (".h", '#include "sub/first.h"', "# include <second.h>"),
            (".sh", '[ -z "$x" ] || . "$top/first.sh"', "# shellcheck source=second.sh"),
            (".py", "from sub import (\n    first,\n)", "def f():\n    import second")):
        write("a.c", first)
        write("b.c", "first second")
        write("sub/first" + suffix, second)
        write("second" + suffix, "")
        lint("--follow", suffix)
        write("second" + suffix, "changed")
        assert lint("--follow", suffix) == (0, "a.c")


def test_a_cache_that_cannot_be_written_costs_only_time():
    write("a.c", "good")
    for _ in range(2):
        assert lint(files="a.c", XDG_CACHE_HOME="a.c") == (0, "a.c")


def test_a_torture_seed_that_passes_only_when_repeated_has_failed():
    import torture
    torture.RESULTS = Path("results")
    torture.memory().DIRECTORY = Path("cache")
    passed = torture.sandbox.Result("", [], 1, b"")
    assert not torture.judge_repetition(1, passed, False, []).failure
    with open(os.devnull, "w") as sys.stdout:
        failed = torture.judge_repetition(1, passed._replace(failure="lost write"), False, [])
        torture.report(1, 1, failed, False)
        for _ in range(2):
            repeated = torture.judge_repetition(1, passed, False, [])
            torture.report(1, 1, repeated, False)
            assert "only when repeated" in repeated.failure
    assert Path("results/seed-1/failure").read_text() == "lost write\n"
    assert not torture.judge_repetition(2, passed, False, []).failure
    assert not torture.judge_repetition(1, passed, False, ["--patience=9"]).failure
    torture.digest_of_code = lambda _: "after a fix"
    assert not torture.judge_repetition(1, passed, False, []).failure


def main():
    tests = [test for name, test in globals().items() if name.startswith("test_")]
    for name in "ALL", "B", "KVER":
        os.environ.pop(name, None)
    for number, test in enumerate(tests, 1):
        with tempfile.TemporaryDirectory() as directory:
            os.chdir(directory)
            os.environ["XDG_CACHE_HOME"] = directory + "/cache"
            try:
                test()
                verdict = "ok"
            except Exception:
                traceback.print_exc()
                verdict = "not ok"
            sys.stdout = sys.__stdout__
            print(f"{verdict} {number} - {test.__name__[5:].replace('_', ' ')}", flush=True)
    print(f"1..{len(tests)}")


main()
