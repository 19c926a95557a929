# SPDX-License-Identifier: GPL-2.0
# shellcheck shell=sh
# settings.sh: the settings of the tests' clusters, for kernel and userspace replicas alike.

# What pbftctl init sets, unlike genconf. user/tools/init-settings.sh checks that this is complete.
init_settings='ReadOnly=yes StateFormat=2 Encrypt=yes Mac=hmac(sha256) BatchBytes=65536
	InlineMax=16384 CheckpointInterval=128'

# other_init_settings [KEY=VALUE...]: print the settings that init adds to these
other_init_settings()
{
	for setting in $init_settings; do
		case "${setting%=*}: $*" in
		*" ${setting%=*}="* | InlineMax:*" BatchBytes="* | CheckpointInterval:*" Window="*) ;;
		*) echo "$setting" ;;
		esac
	done
}
