import type { ConcurrencyLimitFilter, RateLimitFilter } from '@berth/api';
import { literal } from './config-text.ts';
import { exemption, type FilterContext, formatInto, namespaceId, when } from './filter-context.ts';
import { withVariables } from './request-variables.ts';
import { isCounted } from './second-passes.ts';

/** A namespace remembers between one and two times this many keys. Beyond that, it forgets the least recent ones. */
const rateKeysMax = 8192;
/** Without a filter, HAProxy counts only the part of a body that fits into its buffer. */
const bufferedBytesMax = 16_384;

/** Beside the directory of the configuration. A new worker starts with the buckets that it lists. */
export const ratesFileName = 'rates';
/** Prints the content of that file. */
export const ratesCommand = 'show berth-rates';

/** Stick tables have no token bucket. Each key has the time at which its bucket is full again. */
export const rateScript: string = String.raw`
local buckets, namespaces = {}, {}

local function clock_ms()
  local time = core.now()
  return time.sec * 1000 + time.usec / 1000
end

local function bucket_of(namespace, key)
  local own = buckets[namespace]
  return own and (own.recent.times[key] or own.older.times[key]) or 0
end

local function store(namespace, key, full_ms)
  local own = buckets[namespace]
  if own == nil then namespaces[#namespaces + 1] = namespace end
  if own == nil or #own.recent.keys >= ${rateKeysMax} then
    own = { recent = { keys = {}, times = {} }, older = own and own.recent or { keys = {}, times = {} } }
    buckets[namespace] = own
  end
  if own.recent.times[key] == nil then table.insert(own.recent.keys, key) end
  own.recent.times[key] = full_ms
end

core.register_action("limit_rate", { "http-req" }, function(txn, namespace, interval_ms, burst)
  local key, now_ms = tonumber(txn:get_var("txn.key"):sub(1, 15), 16), clock_ms()
  -- The clock of an earlier worker may have been ahead.
  local full_ms = math.min(math.max(bucket_of(namespace, key), now_ms), now_ms + burst * interval_ms)
  local wait_ms = math.max(0, full_ms - now_ms - (burst - 1) * interval_ms - 0.01)
  store(namespace, key, wait_ms > 0 and full_ms or full_ms + interval_ms)
  txn:set_var("txn.wait", math.ceil(wait_ms / 1000))
end, 3)

-- Requests add keys while this runs, which "pairs" does not allow.
core.register_cli({ "${ratesCommand.replace(' ', '", "')}" }, "${ratesCommand}", function(applet)
  local now_ms = clock_ms()
  for _, namespace in ipairs(namespaces) do
    for _, part in ipairs({ buckets[namespace].older, buckets[namespace].recent }) do
      local lines = {}
      for _, key in ipairs(part.keys) do
        if part.times[key] > now_ms then lines[#lines + 1] = ("%s %d %.0f\n"):format(namespace, key, part.times[key]) end
      end
      if #lines > 0 then applet:send(table.concat(lines)) end
    end
  end
end)

local saved = io.open("../${ratesFileName}")
if saved then
  for namespace, key, full_ms in saved:read("a"):gmatch("(n%x+) (%d+) (%d+)\n") do
    store(namespace, tonumber(key), tonumber(full_ms))
  end
  saved:close()
end
`;

/** Sets `txn.key` to a digest, so that each key takes the same memory. */
function keyRules(filter: RateLimitFilter | ConcurrencyLimitFilter, size: string, { source }: FilterContext): string[] {
  const { key = '$remote_addr', scope = `${source.kind}/${source.name}` } = filter;
  return formatInto(
    'key',
    literal(`${size}:${scope}:${filter.key ?? ''}:`) + withVariables(key, 'var(txn.counted)'),
    ',sha1,hex',
  );
}

export function rateLimitRules(filter: RateLimitFilter, context: FilterContext): string[] {
  const { requests, periodMs, burst, status = 429 } = filter;
  const { rules, applies } = exemption(context, filter.exempt);
  return [
    ...rules,
    ...keyRules(filter, `${requests}/${periodMs}/${burst}`, context),
    'http-request set-var(txn.wait) int(1)',
    `http-request lua.limit_rate ${namespaceId(context.source)} ${periodMs / requests} ${burst}${when(...applies)}`,
    `${refusal(status)} hdr retry-after %[var(txn.wait)]${when(...applies, '{ var(txn.wait) -m int gt 0 }')}`,
  ];
}

export function concurrencyLimitRules(filter: ConcurrencyLimitFilter, context: FilterContext): string[] {
  const { requestsMax, status = 429 } = filter;
  const { rules, applies } = exemption(context, filter.exempt);
  // The namespace's share uses counter 0.
  const counter = `sc${context.ordinal + 1}`;
  return [
    ...rules,
    ...keyRules(filter, String(requestsMax), context),
    `http-request track-${counter} var(txn.key) table ${context.concurrencyTable()}${when(...applies)}`,
    `${refusal(status)}${when(...applies, `!{ ${counter}_conn_cur le ${requestsMax} }`)}`,
  ];
}

function refusal(status: number): string {
  return `http-request return status ${status} content-type text/plain string "Too Many Requests"`;
}

export function bodyLimitRules(bytesMax: number, { countsBodies }: FilterContext): string[] {
  if (bytesMax === 0) return [];
  const isTooLarge = `http-request deny deny_status 413 if { req.hdr_val(content-length) gt ${bytesMax} }`;
  const isUncounted = `!${isCounted} { fc_http_major 2 } !{ req.hdr(content-length) -m found } !{ req.hdr(upgrade) -m found }`;
  if (countsBodies)
    return [
      isTooLarge,
      `http-request wait-for-body time 60s at-least 1 if ${isUncounted}`,
      `http-request return status 411 if ${isUncounted} { req.body_len gt 0 }`,
    ];
  const isUndeclared =
    '!{ req.hdr(content-length) -m found } !{ req.hdr(content-type) -m beg application/grpc } !{ req.hdr(upgrade) -m found }';
  return [
    ...(bytesMax > bufferedBytesMax
      ? []
      : [`http-request wait-for-body time 60s at-least ${bytesMax + 1} if ${isUndeclared}`]),
    `${isTooLarge} || { req.body_len gt ${bytesMax} }`,
  ];
}
