// SPDX-License-Identifier: GPL-2.0
/* The change that pbftctl invite proposes, and the bundle that it writes afterwards. */
#include <unistd.h>

#include "invite.h"
#include "tools/pbftctl/members/change.h"

void add_step(struct invite *v, const char *format, ...)
{
	char step[512];
	va_list ap;

	va_start(ap, format);
	vsnprintf(step, sizeof(step), format, ap);
	va_end(ap);
	buf_printf(&v->steps, "%s\n", step);
}

void add_owner(struct invite *v, const u8 sign_key[32], const char *owner)
{
	char key[PBFT_KEY_TEXT_LEN + 1];

	pbft_key_to_text(key, sign_key);
	if (*owner)
		add_step(v, "owner %s %s", key, owner);
}

/* Where several must sign, the proposer need not be one of them. */
static int sign_change(struct invite *v, struct signing *s)
{
	const char *words[] = { (const char *)v->steps.data, NULL };

	if (v->steps.lost)
		return failed(v->cmd, "out of memory");
	return compose(v->cmd, &s->ch, s->before, words) ?: validate_change(s) ?:
	       s->before->approvals > 1 && access(v->admin_key.s, F_OK) ? 0 :
	       sign_with(s, v->admin_key.s);
}

int propose(struct invite *v)
{
	struct signing s = { .cmd = v->cmd, .before = admin_cluster(v->session) };
	char lacking[PBFT_REFUSAL_MAX];
	bool waits;
	int rc;

	if (!v->steps.len && !v->steps.lost)
		return 0;
	buf_add(&v->steps, "", 1);
	rc = sign_change(v, &s);
	waits = !rc && lacks_signatures(&s, lacking);
	if (!rc && !wants_json && (waits || names_card(v->name)))
		print_steps(stdout, &s);
	rc = rc ?: !waits ? admin_submit(v->session, &s.ch) :
	     admin_check_steps(v->session, &s.ch) ?: pass_on(&s, lacking, &(struct admin_options){});
	if (rc == EXIT_UNSIGNED && !wants_json && !names_card(v->name))
		printf("After that, repeat this command, which then writes %s.\n", v->bundle.s);
	signing_free(&s);
	return rc;
}

int take_new_key(struct invite *v, struct pbft_node *node)
{
	return make_key(v->cmd, v->b.key) ?: keep_waiting_key(v->cmd, v->bundle.s, v->b.key) ?:
	       derive_keys(v->cmd, node, v->b.key);
}

int write_bundle(struct invite *v, const struct pbft_cluster *c, enum bundle_role role)
{
	char *text = pbft_cluster_text(c);
	int rc;

	v->b.role = role;
	v->b.cluster_text = text;
	rc = text ? bundle_write(v->cmd, &v->b, v->bundle.s) : failed(v->cmd, "out of memory");
	if (!rc)
		unlink(waiting_key_file(v->bundle.s).s);
	free(text);
	return rc;
}
