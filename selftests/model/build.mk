# SPDX-License-Identifier: GPL-2.0
.PHONY: model
## model: model-check the view change with spin
model:
	scripts/deps.sh model
	selftests/model/run.sh
