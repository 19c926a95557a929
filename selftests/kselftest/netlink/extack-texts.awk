# SPDX-License-Identifier: GPL-2.0
# extack-texts.awk: generate a C table of the module's error messages, with their locations.
# These are the literals in calls of pbft_refuse() and pbft_refuse_text(), and those that are
# returned or assigned for that purpose. Noun phrases that are inserted into other messages are
# skipped: they begin with an article and have no verb.

function emit(text) {
	if (split(text, words, " ") < 3)
		return
	if (!calling && text ~ /^(the|our own) / && text !~ / (is|are|must|cannot|refuses|does|lacks) /)
		return
	printf "\t{ \"%s:%d\", \"%s\" },\n", file, FNR, text
}

FNR == 1 {
	file = FILENAME
	sub(/.*\//, "", file)
	calling = 0
}

/^#|^ \*|^\/\*/ { next }

{
	if ($0 ~ /pbft_refuse(_text)?\(/)
		calling = 1
	is_message = calling || $0 ~ /return "/ || $0 ~ /\*why = "/
	line = $0
	while (is_message && match(line, /"([^"\\]|\\.)*"/)) {
		emit(substr(line, RSTART + 1, RLENGTH - 2))
		line = substr(line, RSTART + RLENGTH)
	}
	if ($0 ~ /;$|\) : 0;/)
		calling = 0
}

BEGIN {
	print "// SPDX-License-Identifier: GPL-2.0"
	print "/* Made by extack-texts.awk from kmod/. */"
	print "#include \"nl-refusals.h\"\n"
	print "const struct extack_text extack_texts[] = {"
}

END { print "\t{ NULL, NULL }\n};" }
