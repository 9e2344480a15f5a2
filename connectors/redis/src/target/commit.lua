-- Checks the expected entries, applies a batch, and writes the new entries. Redis has no rollback, so nothing
-- is written until it is known that every command will succeed. script.rs builds the arguments.
--
-- KEYS: the hash of entries, its index, the counters, the keys of the other commands, and the script counter.
-- ARGV: five counts, the counters' amounts, the expected entries (pairs), the entries that must be absent,
-- the entries to write (pairs), the entries to delete, and the commands. A command consists of its name, the
-- index of its key, the number of its other arguments, and those arguments.
local KEYS, ARGV = KEYS, ARGV
local call, try, is_allowed = redis.call, redis.pcall, redis.acl_check_cmd
local type, tonumber, unpack, min = type, tonumber, unpack, math.min
local entries, index, scripts = KEYS[1], KEYS[2], KEYS[#KEYS]
local counters = tonumber(ARGV[1])
local expected_at = 6 + counters
local absent_at = expected_at + 2 * tonumber(ARGV[2])
local writes_at = absent_at + tonumber(ARGV[3])
local deletes_at = writes_at + 2 * tonumber(ARGV[4])
local commands_at = deletes_at + tonumber(ARGV[5])
-- unpack fails above about 8,000 values.
local CHUNK = 1000

local function require_permission(name, ...)
  if not is_allowed(name, ...) then
    error(redis.error_reply('NOCOMMAND ' .. name))
  end
end

local function read(name, ...)
  local reply = try(name, ...)
  if type(reply) == 'table' and reply.err then
    require_permission(name, ...)
    error(reply)
  end
  return reply
end

-- Step 1: compare the entries.

local function entries_match(from, to, step)
  for first = from, to - 1, CHUNK * step do
    local names = {}
    for at = first, min(first + CHUNK * step, to) - 1, step do
      names[#names + 1] = ARGV[at]
    end
    local stored = read('HMGET', entries, unpack(names))
    for nth = 1, #names do
      if stored[nth] ~= (step == 2 and ARGV[first + 2 * nth - 1]) then
        return false
      end
    end
  end
  return true
end

if not (entries_match(expected_at, absent_at, 2) and entries_match(absent_at, writes_at, 1)) then
  return { 'conflict' }
end
local entries_type, index_type = read('TYPE', entries).ok, read('TYPE', index).ok
if not ((entries_type == 'hash' and index_type == 'zset') or (entries_type == 'none' and index_type == 'none')) then
  return { 'damaged' }
end
require_permission('HSET', entries, '', '')
require_permission('ZADD', index, '0', '')
require_permission('HDEL', entries, '')
require_permission('ZREM', index, '')
require_permission('ZADD', scripts, '0', '')

local members, script_counts = read('ZRANGE', scripts, '0', '-1', 'WITHSCORES'), { begun = 0, finished = 0 }
for at = 1, #members, 2 do
  script_counts[members[at]] = tonumber(members[at + 1])
end
if script_counts.begun ~= script_counts.finished then
  return { 'incomplete_script' }
end

-- Step 2: simulate the commands.

-- Lua's numbers are floats, so a 64-bit integer is split into high * BASE + low, with 0 <= low < BASE.
local BASE = 1e9

local function fits(high, low)
  return (high < 9223372036 or (high == 9223372036 and low <= 854775807))
    and (high > -9223372037 or (high == -9223372037 and low >= 145224192))
end

-- Accepts exactly the texts that Redis takes for integers.
local function parse_integer(text)
  if text == '0' then
    return 0, 0
  end
  local sign, digits = string.match(#text <= 20 and text or '', '^(%-?)([1-9]%d*)$')
  if not digits then
    return nil
  end
  local high, low = tonumber(string.sub(digits, 1, -10)) or 0, tonumber(string.sub(digits, -9))
  if sign == '-' then
    high, low = -high, -low
    if low < 0 then
      high, low = high - 1, low + BASE
    end
  end
  if fits(high, low) then
    return high, low
  end
end

-- The simulated state of each key: its `type`, the `values` that commands have changed (false if removed),
-- and whether its other values are still those that are `stored` on the server.
local states = {}

-- Returns the state of a key, unless the key has another type than `wanted`.
local function state_of(key, wanted)
  local state = states[key]
  if not state then
    local found = read('TYPE', key).ok
    state = { type = found, values = {}, stored = found ~= 'none' }
    states[key] = state
  end
  if state.type == wanted or state.type == 'none' then
    return state
  end
end

local function value_of(state, name, ...)
  local value = state.values[name]
  if value == nil then
    return state.stored and read(...)
  end
  return value
end

local function add_integer(state, key_type, name, amount, ...)
  local old, high, low = value_of(state, name, ...), 0, 0
  if type(old) == 'table' then
    high, low = old[1], old[2]
  elseif old then
    high, low = parse_integer(old)
    if not high then
      return 'not_integer'
    end
  end
  local added_high, added_low = parse_integer(amount)
  high, low = high + added_high, low + added_low
  if low >= BASE then
    high, low = high + 1, low - BASE
  end
  if not fits(high, low) then
    return 'overflow'
  end
  state.type, state.values[name] = key_type, { high, low }
end

local function remove(state, _, first, last)
  for at = first, last do
    state.values[ARGV[at]] = false
  end
end

local TYPES = {
  SET = 'string', INCRBY = 'string', HSET = 'hash', HDEL = 'hash', HINCRBY = 'hash',
  ZADD = 'zset', ZINCRBY = 'zset', ZREM = 'zset', XADD = 'stream',
}

-- Each function gets the state, the key and the range of its arguments. It either changes the state as its
-- command would, or returns why the command would fail.
local SIMULATE = {
  HDEL = remove,
  ZREM = remove,
  SET = function(state, _, first)
    state.type, state.values[''] = 'string', ARGV[first]
  end,
  HSET = function(state, _, first, last)
    state.type = 'hash'
    for at = first, last, 2 do
      state.values[ARGV[at]] = ARGV[at + 1]
    end
  end,
  INCRBY = function(state, key, first)
    return add_integer(state, 'string', '', ARGV[first], 'GET', key)
  end,
  HINCRBY = function(state, key, first, last)
    return add_integer(state, 'hash', ARGV[first], ARGV[last], 'HGET', key, ARGV[first])
  end,
  ZADD = function(state, _, first, last)
    state.type, state.values[ARGV[last]] = 'zset', ARGV[first]
  end,
  ZINCRBY = function(state, key, first, last)
    local member = ARGV[last]
    local old = tonumber(value_of(state, member, 'ZSCORE', key, member) or 0) or math.huge
    local score = old + tonumber(ARGV[first])
    -- This also rejects infinity and NaN.
    if not (math.abs(score) < 2 ^ 53) then
      return 'score_range'
    end
    state.type, state.values[member] = 'zset', score
  end,
  XADD = function(state, key)
    if state.stored then
      local info = read('XINFO', 'STREAM', key)
      for at = 1, #info, 2 do
        if info[at] == 'last-generated-id' and string.find(info[at + 1], '^18446744073709551615%-') then
          return 'last_id'
        end
      end
    end
    state.type, state.stored = 'stream', false
  end,
}

-- Returns whether the expiry ARGV[at] has passed. If so, it is moved far into the past, so that the server
-- agrees whichever clock it reads.
local now
local function has_passed(at)
  now = now or read('TIME')
  if tonumber(ARGV[at]) <= now[1] * 1000 + now[2] / 1000 then
    ARGV[at] = '1'
    return true
  end
end

local function simulate(name, key, first, last)
  if name == 'DEL' or (name == 'PEXPIREAT' and has_passed(first)) then
    states[key] = { type = 'none', values = {}, stored = false }
  elseif name ~= 'PEXPIRE' and name ~= 'PEXPIREAT' and name ~= 'PERSIST' then
    -- REQUIRE is no command of Redis. It demands that the key exists, and its argument is the type.
    local state = state_of(key, TYPES[name] or ARGV[first])
    if not state then
      return 'wrong_type'
    elseif name == 'REQUIRE' then
      return state.type == 'none' and 'missing'
    end
    return SIMULATE[name](state, key, first, last)
  end
end

local function for_each_command(visit)
  local at, nth, count = commands_at, 0, #ARGV
  while at <= count do
    local last = at + 2 + tonumber(ARGV[at + 2])
    visit(ARGV[at], KEYS[tonumber(ARGV[at + 1])], at + 3, last, nth)
    at, nth = last + 1, nth + 1
  end
end

local failures = { 'bad' }
for_each_command(function(name, key, first, last, nth)
  if name ~= 'REQUIRE' and name ~= 'PERSIST' then
    require_permission(name, key, unpack(ARGV, first, last))
  end
  local why = simulate(name, key, first, last)
  if why then
    failures[#failures + 1] = nth .. ' ' .. why
  end
end)
if #failures > 1 then
  return failures
end

-- Step 3: find the counters that do not exist. Their increments cannot fail, because the amounts of one
-- counter fit into 64 bits together. The counter KEYS[at] has the amount ARGV[at + 3].

local last_counter, is_new = counters + 2, {}
for first = 3, last_counter, 100 do
  local last = min(first + 99, last_counter)
  if read('EXISTS', unpack(KEYS, first, last)) <= last - first then
    for at = first, last do
      if read('EXISTS', KEYS[at]) == 0 then
        require_permission('INCRBY', KEYS[at], '0')
        is_new[at] = true
      end
    end
  end
end

-- Step 4: write.

-- Takes back the increments of the existing counters. That restores their values and keeps their expiries.
local function undo_counters(last)
  for at = last, 3, -1 do
    local amount = ARGV[at + 3]
    if not is_new[at] and amount ~= '0' then
      call('INCRBY', KEYS[at], string.match(amount, '^%-(.*)') or '-' .. amount)
    end
  end
end

-- PERSIST is left out if the user may not run it. The check itself fails if the server has renamed the command.
local function may_persist(key)
  local is_known, allowed = pcall(is_allowed, 'PERSIST', key)
  return is_known and allowed
end

local function write()
  -- Trying an increment is much cheaper than checking it first.
  for at = 3, last_counter do
    if not is_new[at] and type(try('INCRBY', KEYS[at], ARGV[at + 3])) ~= 'number' then
      undo_counters(at - 1)
      return { 'counter_failed' }
    end
  end
  for at in pairs(is_new) do
    call('INCRBY', KEYS[at], ARGV[at + 3])
  end
  local left_out
  for_each_command(function(name, key, first, last, nth)
    if name == 'PERSIST' and not may_persist(key) then
      left_out = tostring(nth)
    elseif name ~= 'REQUIRE' then
      call(name, key, unpack(ARGV, first, last))
    end
  end)
  for first = writes_at, deletes_at - 1, 2 * CHUNK do
    local last, members = min(first + 2 * CHUNK, deletes_at) - 1, {}
    for at = first, last, 2 do
      members[at - first + 1], members[at - first + 2] = '0', ARGV[at]
    end
    call('HSET', entries, unpack(ARGV, first, last))
    call('ZADD', index, unpack(members))
  end
  for first = deletes_at, commands_at - 1, CHUNK do
    local last = min(first + CHUNK, commands_at) - 1
    call('HDEL', entries, unpack(ARGV, first, last))
    call('ZREM', index, unpack(ARGV, first, last))
  end
  return { 'committed', left_out }
end

-- The first write is relative and the last is absolute. The two counts therefore differ for good if the server
-- ever loads a part of this script, or loads it in addition to the script that replaced it. Two writes also
-- make the server log every script as a transaction, so offsets are never loaded by other rules than data.
local function write_counted()
  local count = call('ZADD', scripts, 'INCR', '1', 'begun')
  local reply = write()
  call('ZADD', scripts, count, 'finished')
  return reply
end

-- An error reply must always mean that nothing was written.
local finished, reply = pcall(write_counted)
return finished and reply or { 'interrupted' }
