-- Compares the server's count of evicted keys with the baseline of one consumer group. evictions.rs explains
-- the rules.
--
-- KEYS: the sorted set of the script counter, and the index of the entries.
-- ARGV: the action, the consumer group, the range of the names of its offset entries, the server's run_id, its
-- evicted_keys and its maxmemory_policy, and the stored count that the caller had seen before it read those.
-- The reply has the evictions that stop the sink, those that a new baseline leaves unjudged, 1 if there is
-- something to store, and a stored count if that is higher than the caller's and new to it.
local action, group = ARGV[1], ARGV[2]
local RUN_ID, COUNT, STOP = 'run_id ' .. group, 'evicted_keys ' .. group, 'eviction_stop ' .. group

-- A score holds twelve hexadecimal digits exactly.
local run_id = tonumber('0x' .. string.sub(ARGV[5], 1, 12)) or 0
local count, policy, seen_count = tonumber(ARGV[6]), ARGV[7], tonumber(ARGV[8])

local members, stored = redis.call('ZRANGE', KEYS[1], '0', '-1', 'WITHSCORES'), {}
for at = 1, #members, 2 do
  stored[members[at]] = tonumber(members[at + 1])
end
if stored[RUN_ID] == run_id and count < (stored[COUNT] or 0) and stored[COUNT] ~= seen_count then
  return { 0, 0, 0, stored[COUNT] }
end

local has_offsets = #redis.call('ZRANGE', KEYS[2], ARGV[3], ARGV[4], 'BYLEX', 'LIMIT', '0', '1') > 0

local evicted, unjudged = 0, 0
if not has_offsets then
  if action ~= 'prepare' then
    return { 0, 0, 0, 0 }
  end
elseif not stored[COUNT] then
  evicted = string.find(policy, '^volatile%-') and count or 0
elseif (stored[STOP] or 0) > 0 then
  evicted = stored[STOP]
elseif stored[RUN_ID] == run_id and count >= stored[COUNT] then
  evicted = count - stored[COUNT]
else
  unjudged = count
end

local stop = action == 'accept' and 0 or evicted
local is_outdated = stored[STOP] ~= stop or (stop == 0 and (stored[RUN_ID] ~= run_id or stored[COUNT] ~= count))
if is_outdated and action ~= 'read' then
  redis.call('ZADD', KEYS[1], run_id, RUN_ID, count, COUNT, stop, STOP)
end
return { evicted, unjudged, is_outdated and redis.acl_check_cmd('ZADD', KEYS[1], '0', '') and 1 or 0, 0 }
