import type { RouteSource, ServicePortReference } from '@berth/api';
import { holdSecondsMax } from '@berth/api/autoscaling';
import { hexOf } from './config-text.ts';
import { namespaceId } from './filter-context.ts';
import type { ProxySettings } from './proxy-settings.ts';

/** Further requests of a namespace's routes get 503 at once. */
const heldRequestsMax = 1000;
/** A worker repeats a notice about held requests at this interval. */
export const heldNoticeMs = 1000;
/** After a reload, an old worker reports its open requests at this interval. */
export const openNoticeMs = 5000;

/** A route, and the Service to which one of its backends leads. */
export interface HoldSubject {
  readonly source: RouteSource;
  readonly service: Pick<ServicePortReference, 'name' | 'namespace'>;
  /** The workload does not scale to zero, so no autoscaler needs to know of its requests. */
  readonly staysAwake?: true;
}

/** A line that a worker sends to the agent. `held` is 0 for requests that are open at pods. */
export interface HoldNotice extends HoldSubject {
  /** Tells the backends of one route and Service apart. */
  readonly backend: string;
  readonly held: number;
}

/** Undefined if the line is malformed. */
export function parseNotice(line: string): HoldNotice | undefined {
  const [, backend, held, hex = ''] = /^(\w+) (\d{1,9}) ((?:[0-9A-F]{2})+)$/.exec(line) ?? [];
  const text = hex.replaceAll(/../g, (byte) => String.fromCharCode(Number.parseInt(byte, 16)));
  const [kind = '', namespace = '', name = '', serviceNamespace = '', serviceName] = text.split('/');
  if (backend === undefined || serviceName === undefined) return undefined;
  const service = { namespace: serviceNamespace, name: serviceName };
  return { backend, held: Number(held), source: { kind, namespace, name }, service };
}

function labelOf({ service, source }: HoldSubject): string {
  return hexOf([source.kind, source.namespace, source.name, service.namespace, service.name].join('/'));
}

/**
 * The action `hold` waits until its backend has a server. HAProxy's own queue answers 503 at once without one. The
 * action sets `txn.hold` last, so an error leaves it unset. For a workload that stays awake, the time limit runs from
 * the first held request, so that the clients of a failed workload get 503 at once.
 */
export function holdScript(subjects: ReadonlyMap<string, HoldSubject>, settings: ProxySettings): string {
  const totalMax = Math.ceil(settings.connectionsMax / 4);
  const rows = [...subjects].map(
    ([backend, subject]) =>
      `  { "${backend}", "${namespaceId(subject.source)}", "${labelOf(subject)}", stays_awake = ${subject.staysAwake === true} },`,
  );
  return String.raw`
local backends = {
${rows.join('\n')}
}
local by_name = {}
for _, backend in ipairs(backends) do by_name[backend[1]] = backend end

local function notify(backend, held)
  local socket = core.tcp()
  socket:settimeout(1)
  if not socket:connect("unix@${settings.holding?.noticeSocket.replaceAll(/[^\w/.-]+/g, (run) => hexOf(run).replaceAll(/../g, '\\x$&'))}") then return end
  socket:send(("%s %d %s\n"):format(backend[1], held, backend[3]))
  socket:receive("*l")
  socket:close()
end

-- An aborted request runs no further code, so each request enters itself again in every period.
local period, recent, older = 0, {}, {}

local function clock_ms()
  local time = core.now()
  local now_ms = time.sec * 1000 + time.usec // 1000
  local current = now_ms // ${heldNoticeMs}
  if current ~= period then period, recent, older = current, {}, recent end
  return now_ms
end

local function count(key)
  return (recent[key] or 0) + (older[key] or 0)
end

local function add(counts, backend, amount)
  for _, key in ipairs({ backend[1], backend[2], "all" }) do counts[key] = (counts[key] or 0) + amount end
end

local function announce(backend)
  if recent[backend] then return end
  recent[backend] = true
  notify(backend, math.max(1, count(backend[1])))
end

core.register_action("hold", { "http-req", "tcp-req" }, function(txn, name)
  local backend, began_ms = by_name[name], clock_ms()
  local waited_ms = tonumber(txn:get_var("txn.waited")) or 0
  if backend.stays_awake then
    backend.empty_since_ms = backend.empty_since_ms or began_ms - waited_ms
    waited_ms = math.max(waited_ms, began_ms - backend.empty_since_ms)
  end
  if count(backend[2]) >= ${Math.min(heldRequestsMax, Math.ceil(totalMax / 2))} or count("all") >= ${totalMax} then return announce(backend) end
  local counts, result = {}, nil
  while result == nil do
    local held_ms = waited_ms + math.max(0, clock_ms() - began_ms)
    local stopping = txn.f:stopping()
    if txn.f:nbsrv(name) > 0 then result, backend.empty_since_ms = "served", nil
    elseif held_ms >= ${holdSecondsMax * 1000} then result = "expired"
    elseif stopping == 1 or stopping == true then
      txn:set_var("txn.waited", tostring(held_ms))
      result = "moved"
    else
      if counts ~= recent then
        add(counts, backend, -1)
        counts = recent
        add(counts, backend, 1)
      end
      announce(backend)
      -- The requests of a namespace look at most 8,000 times a second.
      core.msleep(20 + count(backend[2]) // 8)
    end
  end
  add(counts, backend, -1)
  if result ~= "expired" then txn:set_var("txn.hold", result) end
end, 1)

local function stats_of(backend)
  return core.backends[backend[1]]:get_stats()
end

core.register_task(function()
  while true do
    core.msleep(${openNoticeMs})
    local stopping = core.get_info()["Stopping"] == 1
    for _, backend in ipairs(backends) do
      -- A server can return while no request waits.
      if backend.empty_since_ms and stats_of(backend)["act"] > 0 then backend.empty_since_ms = nil end
      -- The agent can read only the counters of the newest worker.
      if stopping and not backend.stays_awake and stats_of(backend)["scur"] > 0 then notify(backend, 0) end
    end
  end
end)
`;
}
