-- SPDX-License-Identifier: GPL-2.0
-- Wireshark's dissector for kpbft: Documentation/operate/tracing.rst.
--
-- Message layouts follow kmod/core/base/wire.h, and validity checks follow kmod/core/base/wire.c.
-- The dissector has no keys, so it shows MACs without verifying them, and shows only the header and
-- the trailer of an encrypted datagram (kmod/shared/crypt.h).
-- luacheck: read globals ByteArray DissectorTable NSTime Pref Proto ProtoExpert ProtoField UInt64
-- luacheck: read globals base expert

local pbft = Proto("pbft", "Practical Byzantine Fault Tolerance (kpbft)")

pbft.prefs.ports = Pref.range("UDP ports", "7000",
	"Ports of replicas that Wireshark would give to another protocol", 65535)
pbft.prefs.replicas = Pref.uint("Replicas", 0,
	"The number of replicas, to check ids and authenticators against; 0 allows any")

local MAGIC, VERSION, HEADER, MAC = "PBFT", 2, 48, 16
local ENCRYPTED, TRAILER, PERIOD_MAX = 0x82, 32, 0xffffff
local N_MIN, N_MAX, CLIENT_MAX = 3, 64, 0x7fffffff
local OP_MAX, BATCH_MAX, MESSAGE_MAX = 60 * 1024, 256, 1024 * 1024
local LOST_MAX, COMMITTED_MAX, STATUS_BITS_MAX = 4, 32, 8192
local ZERO, S64_MAX = UInt64(0), UInt64(0xffffffff, 0x7fffffff)
local COLOURS = 6	-- the number of view colours; the file colorfilters has a rule for each

-- ---- types ---------------------------------------------------------------------------

-- Each message type is described by a table with these keys:
--   fixed   the fields after the header
--   from    the sender, if it is not a replica
--   vector  set if the message ends with an authenticator
--   view    set if the type uses the header's view field
--   seq     the label of the header's seq field
local REQUEST = "session request.flags replier zero16 op_len"
local REPLY = "client reply.status reply.flags same session t digest result_len full_len"
local BATCH = "digest time count zero32"
local REPORT = "clock since still waits flush flushing h committed executed state_bytes " ..
	"state_limit disk_free unanswered refused small_only older faulty own_key replica_keys " ..
	"client_keys"
local SETTINGS = "replicas clients faults mtu checkpoint_interval window read_only pipeline " ..
	"batch_max batch_bytes inline_max timeout timeout_max status_interval heartbeat clock_skew " ..
	"recovery"
local types = {
	{ "REQUEST", fixed = REQUEST, from = "client", vector = true, seq = "t" },
	{ "REPLY", fixed = REPLY, view = true, seq = "seq" },
	{ "PRE-PREPARE", fixed = BATCH, view = true, seq = "seq" },
	{ "PREPARE", fixed = "digest", view = true, seq = "seq" },
	{ "COMMIT", fixed = "digest", view = true, seq = "seq" },
	{ "CHECKPOINT", fixed = "digest app chain time checkpoint.flags reserved", seq = "seq" },
	{ "VIEW-CHANGE", fixed = "h c_count p_count q_count lost_count", vector = true, view = true },
	{ "VIEW-CHANGE-ACK", fixed = "origin reserved digest", view = true },
	{ "NEW-VIEW", fixed = "base digest v_count x_count", vector = true, view = true },
	{ "STATUS", fixed = "h nonce records vc_have vc_need status.flags bits", view = true,
	  seq = "seq" },
	{ "COMMITTED", fixed = "count zero32", seq = "seq" },
	{ "FETCH", fixed = "digest", seq = "seq" },
	{ "BATCH", fixed = BATCH, seq = "seq" },
	{ "RELAY", fixed = "" },
	{ "QUERY-STABLE", fixed = "nonce" },
	{ "REPLY-STABLE", fixed = "nonce prepared", view = true, seq = "seq" },
	{ "REJOIN", fixed = "h", view = true, seq = "seq" },
	{ "NACK", fixed = "digest count zero32", view = true, seq = "seq" },
	{ "ENDORSE", fixed = "client endorse.flags session t digest" },
	{ "FRAGMENT", fixed = "fragment.id total offset size zero32", from = "any" },
	{ "PEER-DATA", fixed = "" },
	{ "HELLO", fixed = "session", from = "client", seq = "seq" },
	{ "HELLO-ACK", fixed = "session", view = true, seq = "seq" },
	{ "READ", fixed = REQUEST, from = "client", seq = "read" },
	{ "READ-REPLY", fixed = REPLY, view = true, seq = "seq" },
	{ "HEARD", fixed = "nonce records", view = true },
	{ "PREPARE-EARLY", fixed = "digest copy", view = true, seq = "seq" },
	{ "REPORT", from = "any", fixed = "report.kind report.client_drop report.flags client " ..
	  (REPORT .. " " .. SETTINGS):gsub("%S+", "report.%0") },
	{ "PING", fixed = "ping.echo ping.flush ping.took ping.accused ping.cause ping.flags",
	  view = true },
}
local type_names = {}
for number, kind in ipairs(types) do
	type_names[number] = kind[1]
end

-- ---- fields --------------------------------------------------------------------------

local fields, sizes, parts = {}, {}, {}

local function integer(name, size, label, radix, names)
	fields[name] = ProtoField["uint" .. 8 * size]("pbft." .. name, label, radix or base.DEC, names)
	sizes[name] = size
end

local function bytes(name, size, label)
	fields[name] = ProtoField.bytes("pbft." .. name, label)
	sizes[name] = size
end

-- Each entry is { name, mask, label }. It is a boolean unless it is marked "number".
local function flags(owner, size, list)
	integer(owner .. ".flags", size, "Flags", base.HEX)
	local made = {}
	for i, part in ipairs(list) do
		local name = "pbft." .. owner .. "." .. part[1]
		made[i] = part.number and ProtoField.uint32(name, part[3], base.DEC, nil, part[2]) or
			ProtoField.bool(name, part[3], 8 * size, nil, part[2])
		fields[name] = made[i]
	end
	parts[owner .. ".flags"] = made
end

integer("magic", 4, "Magic", base.HEX)
integer("version", 1, "Version")
integer("type", 1, "Type", base.DEC, type_names)
integer("key_id", 1, "Key generation")
integer("length", 4, "Length of header and body")
integer("sender", 4, "Sender")
integer("cluster", 8, "Cluster", base.HEX)
integer("epoch", 4, "Epoch")
integer("view", 8, "View")
integer("seq", 8, "Sequence number")
integer("colour", 1, "Colour of the view")
integer("reserved", 4, "Reserved")
integer("zero8", 1, "Zero")
integer("zero16", 2, "Zero")
integer("zero32", 4, "Zero")
bytes("mac", MAC, "MAC")
integer("period", 4, "Period of the key")
bytes("ciphertext", nil, "Ciphertext")
bytes("tag", 16, "Tag")
bytes("iv", 12, "Nonce")
integer("receiver", 4, "Receiver")

integer("ping.echo", 8, "Last query of the receiver")
integer("ping.flush", 8, "Duration of a flush, ns")
integer("ping.took", 8, "Delay of the accused, ns")
integer("ping.accused", 2, "Accused proposer")
integer("ping.cause", 2, "Accusation", base.DEC, { [0] = "none", "requests", "disk", "machine" })
flags("ping", 4, {
	{ "left_out", 1, "Left out" }, { "lags", 2, "The application lags" },
	{ "executed", 0xffffff00, "Low bits of the last executed batch", number = true },
})

integer("client", 4, "Client")
integer("session", 8, "Session")
integer("t", 8, "Number in the session")
integer("replier", 1, "Replier (255: all)")
integer("op_len", 4, "Length of the operation")
bytes("op", nil, "Operation")
flags("request", 1, { { "logged", 2, "Logged" } })
integer("reply.status", 1, "Status", base.DEC, { [0] = "executed", "stale", "out of order",
	"refused by the application", "have it ordered", "logged" })
flags("reply", 1, { { "tentative", 1, "Tentative" }, { "digest_only", 2, "Digest only" } })
integer("same", 2, "Earlier states with the same result")
integer("result_len", 4, "Length of the result here")
integer("full_len", 4, "Length of the whole result")
bytes("result", nil, "Result")

bytes("digest", 32, "Digest")
bytes("copy", 16, "Copy of the batch")
bytes("app", 32, "Digest of the application's state")
bytes("chain", 32, "Chain of batches")
integer("time", 8, "Agreed time, ns")
fields.date = ProtoField.absolute_time("pbft.date", "Date", base.UTC)
integer("count", 4, "Count")
integer("entry.len", 4, "Length of the request (0: by digest)")
integer("entry.seq", 8, "Sequence number")
integer("entry.view", 8, "View")
flags("checkpoint", 4, { { "stable", 1, "Stable" } })
flags("endorse", 4, { { "offer", 2, "Offers the request" }, { "want", 4, "Wants the request" },
	{ "ask", 1, "Please answer" } })

integer("h", 8, "Stable checkpoint")
integer("base", 8, "Base")
integer("origin", 4, "Origin")
for set in ("c p q lost v x"):gmatch("%S+") do
	integer(set .. "_count", 4, "Entries of " .. set:upper())
end

integer("nonce", 8, "Nonce", base.HEX)
integer("records", 8, "Durable records")
integer("prepared", 8, "Highest prepared")
integer("vc_have", 8, "VIEW-CHANGEs held", base.HEX)
integer("vc_need", 8, "VIEW-CHANGEs needed", base.HEX)
integer("bits", 4, "Sequence numbers in the map")
bytes("map", nil, "Map")
integer("phase", 1, "Phase", base.DEC, { "pre-prepared", "prepared", "committed" })
flags("status", 4, {
	{ "pending", 1, "Between two views" },
	{ "have_new_view", 2, "Has the NEW-VIEW" },
	{ "mute", 4, "Does not vote" },
	{ "early", 8, "Knows PREPARE-EARLY" },
	{ "turn", 0xf0, "Turn", number = true },
	{ "k", 0x3ff00, "CheckpointInterval - 1", number = true },
	{ "windows", 0xfc0000, "Window / CheckpointInterval", number = true },
	{ "faults", 0x1f000000, "Faults", number = true },
	{ "read_only", 0x20000000, "ReadOnly" },
	{ "leaving", 0x80000000, "Is about to stop" },
})

integer("report.kind", 1, "Kind", base.DEC, { "survey", "ask", "answer", "large" })
integer("report.client_drop", 1, "Why the client was refused (255: the asker waits for its share)")
integer("report.flags", 2, "Flags", base.HEX)
integer("report.heard", 4, "Heard, ms ago")
for name in (REPORT .. " " .. SETTINGS):gmatch("%S+") do
	integer("report." .. name, 8, name)
end
for name in ("release mac reason"):gmatch("%S+") do
	fields["report." .. name] = ProtoField.string("pbft.report." .. name, name)
end

integer("fragment.id", 8, "Id of the message", base.HEX)
integer("total", 4, "Length of the whole message")
integer("offset", 4, "Offset")
integer("size", 4, "Fragment size")
bytes("data", nil, "Data")
bytes("padding", nil, "Padding")
fields.piece = ProtoField.framenum("pbft.fragment.frame", "Fragment in frame")
fields.whole = ProtoField.framenum("pbft.reassembled_in", "Reassembled in frame")
pbft.fields = fields

local malformed = ProtoExpert.new("pbft.malformed", "Malformed message", expert.group.MALFORMED,
	expert.severity.ERROR)
local truncated = ProtoExpert.new("pbft.truncated", "The capture has only a part of this packet",
	expert.group.UNDECODED, expert.severity.NOTE)
pbft.experts = { malformed, truncated }

-- ---- reading -------------------------------------------------------------------------

-- The table m is the parser's state for one message: m.tvb is the buffer, m.at the current offset,
-- and m.stop the end offset. m.value maps each field name to the value that was read last.

-- Abort the message as malformed unless the condition holds.
local function need(condition, why)
	if not condition then
		error({ why = why })
	end
end

local function ahead(m, size)
	need(m.at + size <= m.stop, "the message ends before its contents do")
	return m.tvb(m.at, size)
end

-- Adds the next field to the tree, and returns its tree item. A variable-length field needs `size`.
local function take(m, tree, name, size)
	if size == 0 then
		return nil
	end
	local range = ahead(m, size or sizes[name])
	local item = tree:add_le(fields[name], range)
	m.at = m.at + range:len()
	if not size and sizes[name] <= 8 then
		m.value[name] = sizes[name] == 8 and range:le_uint64() or range:le_uint()
	end
	for _, part in ipairs(parts[name] or {}) do
		item:add_le(part, range)
	end
	if name == "time" then
		local ns = m.value.time
		item:add(fields.date, range, NSTime((ns / 1e9):tonumber(), (ns % 1e9):tonumber()))
			:set_generated()
	end
	need(not name:find("^zero") or m.value[name] == 0, "a field that must be zero is not")
	return item
end

local function take_all(m, tree, names)
	for name in names:gmatch("%S+") do
		take(m, tree, name)
	end
end

-- Shows `count` entries, each with the fields in `names`. The optional callback more() reads or
-- checks the rest of each entry.
local function entries(m, label, count, names, more)
	for i = 1, count do
		local from = m.at
		local tree = m.tree:add(ahead(m, 1), label .. " " .. i)
		take_all(m, tree, names)
		if more then
			more(tree)
		end
		tree:set_len(m.at - from)
	end
end

-- Shows the digests of `count` consecutive batches, starting at sequence number `first`.
local function digests(m, count, first)
	for i = 0, count - 1 do
		take(m, m.tree, "digest"):append_text(" (seq " .. tostring(first + i) .. ")")
	end
end

local function replicas()
	return pbft.prefs.replicas > 0 and pbft.prefs.replicas or N_MAX
end

local function check_origin(m)
	need(m.value.origin < replicas(), "the origin is not a replica")
end

-- ---- bodies: what follows the fixed fields, and the rules of a type ---------------------

local bodies = {}
local message

-- Shows a message inside m, which must be of an allowed type.
local function inner(m, tree, range, allowed)
	local it = message({ tvb = range:tvb(), allowed = allowed }, tree)
	need(not it.why, "a message inside is malformed")
	need(it.value.cluster == m.value.cluster and it.value.epoch == m.value.epoch,
		"a message inside is of another cluster or epoch")
	return it
end

function bodies.REQUEST(m, v)
	need(v.op_len <= OP_MAX, "the operation is too long")
	take(m, m.tree, "op", v.op_len)
	need(v.seq ~= ZERO and v.session ~= ZERO, "the number or the session is 0")
	need(v.view == ZERO, "a client names a view")
end

function bodies.READ(m, v)
	bodies.REQUEST(m, v)
	need(v["request.flags"] == 0, "a READ has flags")
end

bodies["READ-REPLY"] = function(m, v)
	m.text = m.text .. " client=" .. v.client .. " t=" .. tostring(v.t)
	need(v.result_len <= OP_MAX and v.full_len <= OP_MAX, "the result is too long")
	take(m, m.tree, "result", v.result_len)
end

function bodies.REPLY(m, v)
	bodies["READ-REPLY"](m, v)
	need(v.same == 0, "a REPLY counts earlier states")
end

function bodies.BATCH(m, v)
	m.text = m.text .. " requests=" .. v.count
	need(v.count <= BATCH_MAX, "the batch has too many requests")
	need(v.time <= S64_MAX / 2, "the time is out of range")
	entries(m, "Request", v.count, "entry.len client session t digest", function(tree)
		local len = v["entry.len"]
		if len == 0 then
			return need(m.name ~= "BATCH", "a BATCH lacks a request")
		end
		local request = inner(m, tree, ahead(m, len), { REQUEST = true }).value
		need(request.sender == v.client and request.session == v.session and request.seq == v.t,
			"an entry names another request than it carries")
		m.at = m.at + len
		take(m, tree, "padding", -len % 8)
	end)
end
bodies["PRE-PREPARE"] = bodies.BATCH

function bodies.CHECKPOINT(_, v)
	need(v.time <= S64_MAX, "the time is out of range")
end

bodies["VIEW-CHANGE"] = function(m, v)
	need(v.lost_count <= LOST_MAX, "LOST has too many entries")
	entries(m, "C: checkpoint", v.c_count, "entry.seq digest")
	entries(m, "P: prepared", v.p_count, "entry.seq entry.view digest")
	entries(m, "Q: pre-prepared", v.q_count, "entry.seq entry.view digest")
	entries(m, "LOST", v.lost_count, "entry.seq entry.view")
end

bodies["VIEW-CHANGE-ACK"] = check_origin

bodies["NEW-VIEW"] = function(m, v)
	need(v.v_count <= replicas(), "V has more entries than there are replicas")
	entries(m, "V: VIEW-CHANGE", v.v_count, "origin reserved digest", function()
		check_origin(m)
	end)
	digests(m, v.x_count, v.base + 1)
end

function bodies.STATUS(m, v)
	need(v.bits <= STATUS_BITS_MAX, "the map is too long")
	local from = m.at
	local map = take(m, m.tree, "map", 8 * math.ceil(v.bits / 32))
	for i = 0, v.bits - 1 do
		local byte = m.tvb(from + math.floor(i / 4), 1)
		local phase = byte:bitfield(6 - 2 * (i % 4), 2)
		if phase > 0 then
			map:add(fields.phase, byte, phase):append_text(", seq " .. tostring(v.seq + i + 1))
		end
	end
end

function bodies.COMMITTED(m, v)
	need(v.count > 0 and v.count <= COMMITTED_MAX, "the count is out of range")
	need(v.seq ~= ZERO, "there is no batch 0")
	digests(m, v.count, v.seq)
end

function bodies.RELAY(m)
	local it = inner(m, m.tree, ahead(m, math.max(m.stop - m.at, HEADER)),
		{ REQUEST = true, ["VIEW-CHANGE"] = true, ["NEW-VIEW"] = true })
	m.text, m.at = m.text .. " [" .. it.text .. "]", m.stop
end

function bodies.NACK(m, v)
	need(v.count <= BATCH_MAX, "it names too many clients")
	take_all(m, m.tree, ("client "):rep(v.count))
	take(m, m.tree, "padding", 4 * (v.count % 2))
end

function bodies.PING(_, v)
	need(v["ping.accused"] < replicas(), "the accused is not a replica")
	need(v["ping.cause"] <= 3, "the cause of the accusation is unknown")
end

bodies["PEER-DATA"] = function(m)
	m.text = m.text .. " bytes=" .. m.stop - m.at
	take(m, m.tree, "data", m.stop - m.at)
end

function bodies.REPORT(m)
	take(m, m.tree, "report.release", 16)
	take(m, m.tree, "report.mac", 32)
	take(m, m.tree, "report.reason", 160)
	take_all(m, m.tree, ("report.heard "):rep(N_MAX))
	take(m, m.tree, "padding", m.stop - m.at)
end

function bodies.HELLO(_, v)
	need(v.session ~= ZERO, "the session is 0")
end

function bodies.FRAGMENT(m, v)
	need(v.size >= 512 and v.size % 64 == 0, "the fragment size is not allowed")
	need(v.total <= MESSAGE_MAX + N_MAX * MAC, "the whole message is too long")
	need(v.offset < v.total and v.offset % v.size == 0, "no fragment begins at this offset")
	m.index, m.pieces = math.floor(v.offset / v.size) + 1, math.ceil(v.total / v.size)
	m.text = m.text .. " " .. m.index .. "/" .. m.pieces
	m.piece = ahead(m, math.min(v.size, v.total - v.offset))
	take(m, m.tree, "data", m.piece:len())
end

-- ---- messages ------------------------------------------------------------------------

local function header(m, v)
	take_all(m, m.tree, "magic version type")
	need(m.tvb:raw(0, 4) == MAGIC, "the magic is wrong")
	need(v.version == VERSION or v.version == ENCRYPTED and not m.allowed, "the version is unknown")
	local kind = types[v.type]
	need(kind, "the type is unknown")
	m.name, m.text = kind[1], kind[1]
	need(not m.allowed or m.allowed[m.name], "this type is not allowed inside the enclosing message")
	take_all(m, m.tree, "key_id zero8 length sender cluster epoch " ..
		(v.version == ENCRYPTED and "period" or "zero32") .. " view seq")
	m.text = m.text .. " from=" .. v.sender
	if kind.view then
		m.text = m.text .. " view=" .. tostring(v.view)
		m.tree:add(fields.colour, (v.view % COLOURS):tonumber()):set_generated()
	end
	if kind.seq then
		m.text = m.text .. " " .. kind.seq .. "=" .. tostring(v.seq)
	end
	need(v.sender < replicas() and kind.from ~= "client" or
		kind.from and v.sender >= N_MAX and v.sender <= CLIENT_MAX,
		"this sender cannot send this type")
	need(v.view <= S64_MAX and v.seq <= S64_MAX, "the view or the number is out of range")
	need(v.length >= HEADER and v.length <= math.min(m.stop, MESSAGE_MAX),
		"the length does not fit the datagram")
	return kind
end

local function authentication(m, kind)
	local count = (m.stop - m.at) / MAC
	if not kind.vector then
		need(count == 1, "the body is not followed by one MAC")
		return take(m, m.tree, "mac")
	end
	need(count % 1 == 0 and count >= math.max(N_MIN, pbft.prefs.replicas) and count <= replicas(),
		"the body is not followed by a MAC for each replica")
	local tree = m.tree:add(m.tvb(m.at), "Authenticator")
	for i = 0, count - 1 do
		take(m, tree, "mac"):append_text(" (for replica " .. i .. ")")
	end
end

local function encrypted(m, v, kind)
	local count = (m.stop - TRAILER - v.length) / MAC
	m.text = m.text .. " [Encrypted]"
	need(v.period <= PERIOD_MAX, "the period is out of range")
	need(kind.vector and count % 1 == 0 and count >= math.max(N_MIN, pbft.prefs.replicas) and
		count <= replicas() or not kind.vector and count == 0,
		"the ciphertext does not have the length that the header implies")
	if m.stop - TRAILER > m.at then
		take(m, m.tree, "ciphertext", m.stop - TRAILER - m.at)
	end
	take_all(m, m.tree, "tag iv receiver")
end

local function contents(m)
	local kind = header(m, m.value)
	if m.name == "HELLO-ACK" and m.stop == HEADER and m.value.length == HEADER then
		m.text = m.text .. " [Notice: Encrypt differs]"
		return
	elseif m.value.version == ENCRYPTED then
		return encrypted(m, m.value, kind)
	end
	m.stop = m.value.length
	take_all(m, m.tree, kind.fixed)
	if bodies[m.name] then
		bodies[m.name](m, m.value)
	end
	need(m.at == m.stop, "the body is longer than its contents")
	m.stop = m.tvb:len()
	authentication(m, kind)
end

-- Shows the message that fills m.tvb, and returns m. Sets m.why to the reason if parsing fails.
function message(m, tree)
	m.at, m.stop, m.value, m.text = 0, m.tvb:len(), {}, "Message"
	m.tree = tree:add(pbft, m.tvb())
	local good, fault = pcall(contents, m)
	if not good then
		m.why = type(fault) == "table" and fault.why or error(fault, 0)
		m.text = m.text .. (m.cut and " [Truncated]" or " [Malformed]")
		if not m.cut then
			m.tree:add_proto_expert_info(malformed, "Malformed: " .. m.why)
		end
	end
	m.tree:set_text("PBFT " .. m.text)
	return m
end

-- ---- fragments -----------------------------------------------------------------------

-- Wireshark visits frames once in order, and then in any order. The first pass therefore
-- collects the fragments, and records the set that each position (frame and offset) belongs to.
local incomplete, set_at

function pbft.init()
	incomplete, set_at = {}, {}
end

local whole_types = {}
for _, name in ipairs(type_names) do
	whole_types[name] = name ~= "FRAGMENT"
end

local function collect(m, pinfo, place)
	local v = m.value
	local key = table.concat({ tostring(pinfo.dst), pinfo.dst_port, tostring(v.cluster), v.sender,
		tostring(v["fragment.id"]), v.total, v.size }, " ")
	local set = incomplete[key] or { data = {}, frames = {}, missing = m.pieces }
	if not set.data[m.index] then
		set.data[m.index], set.frames[m.index] = m.piece:bytes():raw(), pinfo.number
		set.missing = set.missing - 1
	end
	incomplete[key], set_at[place] = set, set
	if set.missing == 0 then
		incomplete[key], set.last_place, set.last_frame = nil, place, pinfo.number
	end
	return set
end

-- Shows and returns the whole message if this fragment completes it.
local function reassemble(m, pinfo, tree, place)
	local set = set_at[place] or collect(m, pinfo, place)
	if set.last_place ~= place then
		if set.last_frame then
			m.tree:add(fields.whole, set.last_frame):set_generated()
		end
		return nil
	end
	local tvb = ByteArray.new(table.concat(set.data), true):tvb("Reassembled PBFT")
	local whole = message({ tvb = tvb, allowed = whole_types }, tree)
	for _, frame in ipairs(set.frames) do
		whole.tree:add(fields.piece, frame):set_generated()
	end
	return whole
end

-- ---- packets -------------------------------------------------------------------------

local function begins(tvb, at)
	return at + #MAGIC <= tvb:len() and tvb:raw(at, #MAGIC) == MAGIC
end

-- With UDP offload a captured packet holds several datagrams. Each begins after the previous
-- MAC.
local function datagram_end(tvb, at)
	if at + HEADER <= tvb:len() then
		local body_end = at + math.max(HEADER, tvb(at + 8, 4):le_uint())
		local last = math.min(body_end + N_MAX * MAC + TRAILER, tvb:len() - HEADER)
		for stop = body_end + MAC, last, MAC do
			if begins(tvb, stop) and tvb:raw(stop + 16, 8) == tvb:raw(at + 16, 8) then
				return stop
			end
		end
	end
	return tvb:len()
end

local function packet(tvb, pinfo, tree)
	if not begins(tvb, 0) then
		return false
	end
	-- An ICMP error quotes only the beginning of a datagram.
	local partial = tvb:len() < tvb:reported_len() or pinfo.in_error_pkt
	local at, texts = 0, {}
	while at < tvb:len() do
		local stop = datagram_end(tvb, at)
		local m = message({ tvb = tvb(at, stop - at):tvb(), cut = partial and stop == tvb:len() },
			tree)
		texts[#texts + 1] = m.text
		if m.cut and m.why then
			m.tree:add_proto_expert_info(truncated)
		elseif m.piece and not m.why and not pinfo.in_error_pkt then
			local whole = reassemble(m, pinfo, tree, pinfo.number .. " " .. at)
			texts[#texts + 1] = whole and whole.text
		end
		at = stop
	end
	pinfo.cols.protocol = "PBFT"
	pinfo.cols.info = table.concat(texts, "; ")
	return true
end

-- Wireshark tries a port's registered dissector before any heuristic, and port 7000 belongs to
-- AFS. So register for the ports, and pass packets that are not PBFT to the previous dissector.
local udp = DissectorTable.get("udp.port")
local owners = {}

function pbft.dissector(tvb, pinfo, tree)
	if packet(tvb, pinfo, tree) then
		return tvb:len()
	end
	local owner = owners[pinfo.match_uint]
	if not owner then
		return 0
	end
	-- Catch errors of the previous dissector, so that they are not reported as ours.
	local good, taken = pcall(owner.call, owner, tvb, pinfo, tree)
	return good and taken or tvb:len()
end

local function take_ports()
	for port, owner in pairs(owners) do
		udp:remove(port, pbft)
		if owner then
			udp:add(port, owner)
		end
	end
	owners = {}
	for first, last in pbft.prefs.ports:gmatch("(%d+)%-?(%d*)") do
		for port = tonumber(first), tonumber(last) or tonumber(first) do
			if owners[port] == nil then
				owners[port] = udp:get_dissector(port) or false
				udp:add(port, pbft)
			end
		end
	end
end

take_ports()
pbft.prefs_changed = take_ports
pbft:register_heuristic("udp", packet)
