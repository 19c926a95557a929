# SPDX-License-Identifier: GPL-2.0
progs += pipeline-model execute-log convert-log
execute-log-src = selftests/user/upgrade/execute-log.c selftests/members/fixture.c
convert-log-src = $(execute-log-src)
convert-log-lib = $(old-rules) $(testing)
pipeline-model-src = selftests/user/clients/pipeline-model.c

# Each preload/NAME.c becomes NAME.so, for LD_PRELOAD.
define preload
progs += $(notdir $(1)).so
$(notdir $(1)).so-src = $(1).c
$(notdir $(1)).so-lib = -shared -Wl,--as-needed -ldl -lcrypto
$(1)-cflags = -fPIC
endef
$(foreach f,$(wildcard selftests/user/preload/*.c),$(eval $(call preload,$(f:.c=))))
