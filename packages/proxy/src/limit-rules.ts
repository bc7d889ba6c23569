import type { ConcurrencyLimitFilter, RateLimitFilter } from '@berth/api';
import { literal } from './config-text.ts';
import { exemption, type FilterContext, formatInto, namespaceId, when } from './filter-context.ts';
import { withVariables } from './request-variables.ts';

/** A namespace remembers between one and two times this many keys. Beyond that, it forgets the least recent ones. */
const rateKeysMax = 8192;
/** HAProxy counts only the part of a body that fits into its buffer. */
const bufferedBytesMax = 16_384;

/** Stick tables have no token bucket. Each key has the time at which its bucket is full again. */
export const rateScript: string = `
local buckets = {}

core.register_action("limit_rate", { "http-req" }, function(txn, namespace, interval_ms, burst)
  local key = tonumber(txn:get_var("txn.key"):sub(1, 15), 16)
  local time = core.now()
  local now_ms = time.sec * 1000 + time.usec / 1000
  local own = buckets[namespace]
  if own == nil or own.count >= ${rateKeysMax} then
    own = { count = 0, recent = {}, older = own and own.recent or {} }
    buckets[namespace] = own
  end
  if own.recent[key] == nil then own.count = own.count + 1 end
  local full_ms = math.max(own.recent[key] or own.older[key] or 0, now_ms)
  local wait_ms = math.max(0, full_ms - now_ms - (burst - 1) * interval_ms - 0.01)
  own.recent[key] = wait_ms > 0 and full_ms or full_ms + interval_ms
  txn:set_var("txn.wait", math.ceil(wait_ms / 1000))
end, 3)
`;

/** Sets `txn.key` to a digest, so that each key takes the same memory. */
function keyRules(filter: RateLimitFilter | ConcurrencyLimitFilter, size: string, { source }: FilterContext): string[] {
  const { key = '$remote_addr', scope = `${source.kind}/${source.name}` } = filter;
  return formatInto('key', literal(`${size}:${scope}:${filter.key ?? ''}:`) + withVariables(key), ',sha1,hex');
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

export function bodyLimitRules(bytesMax: number): string[] {
  if (bytesMax === 0) return [];
  const isUndeclared =
    '!{ req.hdr(content-length) -m found } !{ req.hdr(content-type) -m beg application/grpc } !{ req.hdr(upgrade) -m found }';
  return [
    ...(bytesMax > bufferedBytesMax
      ? []
      : [`http-request wait-for-body time 60s at-least ${bytesMax + 1} if ${isUndeclared}`]),
    `http-request deny deny_status 413 if { req.hdr_val(content-length) gt ${bytesMax} } || { req.body_len gt ${bytesMax} }`,
  ];
}
