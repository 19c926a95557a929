# SPDX-License-Identifier: GPL-2.0
# shellcheck shell=sh
# settings.sh: the settings of the tests' clusters, for kernel and userspace replicas alike.

# plain_settings [KEY=VALUE...]: print the settings that undo the other presets of genconf. The cluster
# then has the defaults of pbft-cluster(5): SipHash, plaintext, ordered reads and small batches.
plain_settings()
{
	for setting in ReadOnly=no Encrypt=no Mac=siphash128 BatchBytes=32768 InlineMax=1024 \
		CheckpointInterval=64; do
		case " $*" in
		*" ${setting%=*}="*) ;;
		*) echo "$setting" ;;
		esac
	done
}

# no_journal [OPTION...]: print the option that turns the default journal off, unless one of these
# is about the journal. Most tests would only wait for its 256 MB and its flushes.
no_journal()
{
	case " $*" in
	*" --journal"*) ;;
	*) echo --journal-mode=none ;;
	esac
}
