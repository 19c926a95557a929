/* SPDX-License-Identifier: GPL-2.0 */
/* Gives the clients of a test's store roles, without a signed change. */
#ifndef PBFT_TEST_ROLES_H
#define PBFT_TEST_ROLES_H

#include "apply/apply.h"

/*
 * Replace the rules of @st with @text, such as "allow app write /a/\nassign 100 app\n", and enable
 * cluster version 3. Call this between batches. A store without a membership gets that of
 * members/fixture.h, with the clients 100 to 131.
 */
void test_set_rules(struct pbft_store *st, const char *text);

#endif /* PBFT_TEST_ROLES_H */
