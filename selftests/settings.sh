# SPDX-License-Identifier: GPL-2.0
# shellcheck shell=sh
# settings.sh: the settings of the tests' clusters, for kernel and userspace replicas alike.

# What pbftctl init sets, unlike genconf. user/tools/init-settings.sh checks that this is complete.
init_settings='ReadOnly=yes StateFormat=2 Encrypt=yes Mac=hmac(sha256)'

# other_init_settings [KEY=VALUE...]: print those of init's settings whose keys are not among these
other_init_settings()
{
	for setting in $init_settings; do
		case " $*" in *" ${setting%=*}="*) ;; *) echo "$setting" ;; esac
	done
}
