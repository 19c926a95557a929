# SPDX-License-Identifier: GPL-2.0
# shellcheck shell=dash disable=SC2154 # lib.sh sources this file
# lib-module.sh: the module under test. That is the file $PBFT_MODULE, or without this variable
# the loaded module, or else the installed one. The machine may run replicas of its own, so a test
# unloads the module only if that destroys no other instance, and if it can load it again.

MODULE_DIR=/sys/module/pbft
OFFLOAD=$MODULE_DIR/parameters/offload
PBFT_MODULE=${PBFT_MODULE:-}
# Some tests change their directory.
[ "$PBFT_MODULE" != "${PBFT_MODULE#/}" ] || PBFT_MODULE=${PBFT_MODULE:+$PWD/$PBFT_MODULE}

module_loaded() { [ -d $MODULE_DIR ]; }

# Print the number of instances in all network namespaces. Fail if the module does not count them.
instance_count()
{
	if module_loaded; then cat $MODULE_DIR/parameters/instances 2>/dev/null; else echo 0; fi
}

instances_at_most() { [ "$(instance_count)" -le "$1" ] 2>/dev/null; }

# Print the file from which load_module would load the module.
module_file() { modinfo -n "${PBFT_MODULE:-pbft}" 2>/dev/null; }

has_module_file() { [ -f "$(module_file)" ]; }

# Succeed if that file was built from the same sources as the loaded module.
loaded_from_file()
{
	[ "$(modinfo -F srcversion "${PBFT_MODULE:-pbft}" 2>/dev/null)" = "$(cat $MODULE_DIR/srcversion)" ]
}

load_module()
{
	[ -n "$PBFT_MODULE" ] || { modprobe pbft; return; }
	# Unlike modprobe, insmod loads neither the module's dependencies nor a fast SHA-256.
	# shellcheck disable=SC2046 # one word a module
	modprobe -qa crypto-sha256 $(modinfo -F depends "$PBFT_MODULE" | tr , ' ')
	insmod "$PBFT_MODULE"
}

# unload_module [OWN]: unload the module, unless it has more instances than the test's OWN
# shellcheck disable=SC2120 # tests pass it
unload_module()
{
	instances_at_most "${1:-0}" && rmmod pbft
}

# Load the module if necessary. While it is unloaded, any netlink request loads the installed
# module, so a test that may unload it replaces that one.
reload_module()
{
	if [ -n "$may_unload" ] && module_loaded && ! loaded_from_file; then
		unload_module || return
	fi
	module_loaded || load_module
}

# Load the module under test, and name it. Skip the test if there is none.
need_module()
{
	[ -z "$PBFT_MODULE" ] || has_module_file ||
		bail "there is no module $PBFT_MODULE: give PBFT_MODULE its absolute path"
	if ! reload_module >"$T/check" 2>&1; then
		diag "$(cat "$T/check")"
		has_module_file || skip_rest "there is no module pbft for $(uname -r):" \
			"load it, install it, or name its file in PBFT_MODULE"
		bail "the module $(module_file) does not load"
	fi
	[ -z "$module_named" ] || return 0
	if loaded_from_file; then
		module_named=$(module_file)
	elif [ -z "$PBFT_MODULE" ]; then
		module_named='loaded from a file that is not installed'
	elif ! instances_at_most 0; then
		skip_rest "the loaded module pbft is another build than $PBFT_MODULE, and may be in use"
	else
		bail "the loaded module pbft is another build than $PBFT_MODULE: unload it first"
	fi
	diag "module: pbft $(cat $MODULE_DIR/version), srcversion $(cat $MODULE_DIR/srcversion), $module_named"
}

# need_idle_module ACTION: skip the test if this action would affect the machine's own replicas
need_idle_module()
{
	local count

	need_module
	count=$(instance_count) ||
		skip_rest "this test $1, and a module of this release does not say whether it is in use"
	[ "$count" -eq 0 ] ||
		skip_rest "this test $1, which has instances in some network namespace: $count"
	offload_before=$(cat $OFFLOAD)
}

# Skip the test unless it may unload the module.
need_unloading()
{
	need modinfo rmmod
	need_idle_module "unloads the module"
	loaded_from_file || skip_rest "this test unloads the module, and cannot load it again:" \
		"name its file in PBFT_MODULE"
	may_unload=yes
}

# Leave the module as the test has found it. The installed one may stay loaded, because the
# machine's next replica would load it anyway.
restore_module()
{
	# The kernel destroys network namespaces in the background, and the next test would take
	# their instances for the machine's own.
	[ -z "$instances_before" ] || within $((DEADLINE / 6)) instances_at_most "$instances_before" ||
		diag "there are more instances than before the test: $(instance_count)"
	[ -n "$module_named" ] || return 0
	if [ -z "$loaded_before" ] && [ -n "$PBFT_MODULE" ]; then
		! module_loaded || unload_module
	elif [ -n "$offload_before" ]; then
		{ reload_module && echo "$offload_before" >$OFFLOAD; } >"$T/check" 2>&1 ||
			ok 1 "the module is loaded again" "$T/check"
	fi
}

module_named='' may_unload='' offload_before='' loaded_before=''
! module_loaded || loaded_before=yes
instances_before=$(instance_count)
