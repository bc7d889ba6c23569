import type { ProxyRoute, ServicePortReference } from '@berth/api';
import type { ProxyEndpoints } from '@berth/api/ingress';
import type { ConfigWriter } from './config-writer.ts';
import { isSet } from './filter-context.ts';
import { type HoldSubject, holdScript } from './hold-script.ts';
import type { ProxySettings } from './proxy-settings.ts';
import { outcomeReadRules, outcomeReportRule, reasonRules } from './request-log.ts';
import { serviceKey } from './route-filters.ts';
import { versionRules } from './second-passes.ts';

type Mode = 'http' | 'tcp';

/** The name of a pod cannot begin with this. */
const successorPrefix = 'SUCCESSOR';
const waitedHeader = 'x-berth-waited-ms';
const isEmpty = '{ nbsrv eq 0 }';
const isMoved = '{ var(txn.hold) -m str moved }';
const isResumed = isSet('resumed');

/**
 * Holding adds a socket and about 22 lines to a backend. The budget of routes cannot count them, because workloads decide
 * what is held. Further backends of a namespace respond with 503 while they have no pod.
 */
const heldBackendsMax = 2_000;

/** Whether the server leads to the next worker, and not to a pod. */
export function isSuccessor(server: string): boolean {
  return server.startsWith(successorPrefix);
}

/** A backend that leads to a Service. */
export interface HoldTarget {
  readonly backend: string;
  readonly mode: Mode;
  /** Tells the backend from all others, also in the next configuration. */
  readonly identity: string;
  readonly route: ProxyRoute;
  readonly service: ServicePortReference | undefined;
}

/**
 * Holds the requests for Services whose workloads scale to zero or replace their pod. A request waits after all its
 * filters. After a reload, the old worker gets no new servers, so it passes the request to the same backend of the new
 * one, which skips them. For a TLS stream, the time limit then begins again.
 */
export class HeldRequests {
  /** By backend. */
  readonly subjects: Map<string, HoldSubject> = new Map();
  readonly #binds: Record<Mode, string[]> = { http: [], tcp: [] };
  /** By namespace. */
  readonly #backendCounts = new Map<string, number>();
  /** By `serviceKey`. */
  readonly #services: ReadonlyMap<string, ProxyEndpoints>;
  readonly #settings: ProxySettings;

  constructor(entries: readonly ProxyEndpoints[], settings: ProxySettings) {
    const held = entries.filter(({ holds, wakes }) => holds || wakes);
    this.#services = new Map(held.map((entry) => [serviceKey(entry.service), entry]));
    this.#settings = settings;
  }

  /** The rules of a backend, with those that hold its requests. `resumed` are the actions that a resumed one needs too. */
  around(target: HoldTarget, rules: readonly string[], resumed: readonly string[] = []): readonly string[] {
    const { backend, identity, mode, route, service } = target;
    const { holding } = this.#settings;
    const entry = service && this.#services.get(serviceKey(service));
    if (holding === undefined || service === undefined || entry === undefined) return rules;
    const count = this.#backendCounts.get(route.source.namespace) ?? 0;
    if (count >= heldBackendsMax) return rules;
    this.#backendCounts.set(route.source.namespace, count + 1);
    const socket = `abns@berth-held-${holding.digest(`${mode} ${serviceKey(service)} ${identity}`)}`;
    this.subjects.set(backend, { source: route.source, service, ...(!entry.wakes && { staysAwake: true }) });
    this.#binds[mode].push(`bind ${socket} name ${backend}`);
    const server = (name: string, options = '') => `server ${successorPrefix}${name} ${socket} weight 0${options}`;
    if (mode === 'tcp') {
      const hold = (condition: string) => `tcp-request content lua.hold ${backend} if ${condition}`;
      return [
        'tcp-request inspect-delay 70s',
        hold(`${isResumed} ${isEmpty}`),
        `tcp-request content accept if ${isResumed}`,
        ...rules,
        hold(isEmpty),
        `use-server ${successorPrefix} if ${isMoved}`,
        server(''),
      ];
    }
    return [
      ...resumed.map((rule) => rule.replace(' if ', ` if ${isResumed} `)),
      ...holdRules(this.#settings, backend, `${isResumed} ${isEmpty}`),
      `http-request allow if ${isResumed}`,
      // The first pass logs the request. An old worker removes the header also if it logs nothing.
      ...outcomeReadRules(isMoved),
      ...(this.#settings.logsRequests ? [outcomeReportRule(isResumed)] : []),
      `http-after-response allow if ${isResumed}`,
      ...rules,
      ...holdRules(this.#settings, backend, isEmpty),
      `ignore-persist if ${isMoved}`,
      `use-server ${successorPrefix}2 if ${isMoved} { var(txn.version) -m int 2 }`,
      `use-server ${successorPrefix}1 if ${isMoved}`,
      server('1'),
      server('2', ' proto h2'),
    ];
  }

  /** Writes the frontends for the requests of old workers. Returns the script, if any backend needs it. */
  finish(out: ConfigWriter): string | undefined {
    const { http, tcp } = this.#binds;
    if (http.length > 0)
      out.section('frontend held-http', [
        ...http,
        ...[
          'set-var(txn.resumed) bool(1)',
          `set-var(txn.waited) req.fhdr(${waitedHeader})`,
          `del-header ${waitedHeader}`,
          ...versionRules,
        ].map((action) => `http-request ${action}`),
        'use_backend %[so_name]',
      ]);
    if (tcp.length > 0)
      out.section('frontend held-tcp', [
        'mode tcp',
        ...tcp,
        'tcp-request content set-var(txn.resumed) bool(1)',
        'use_backend %[so_name]',
      ]);
    return this.subjects.size === 0 ? undefined : holdScript(this.subjects, this.#settings);
  }
}

function holdRules(settings: ProxySettings, backend: string, condition: string): string[] {
  const refusal = 'content-type text/plain string "The service is starting.\\n" hdr retry-after 5';
  const rules = [
    `lua.hold ${backend} if ${condition}`,
    `return status 503 ${refusal} if ${condition} !${isSet('hold')}`,
    `set-header ${waitedHeader} %[var(txn.waited)] if ${isMoved}`,
    // The timeout of the route applies in the next worker.
    `set-timeout server 24d if ${isMoved}`,
  ].map((action) => `http-request ${action}`);
  return [...reasonRules(settings, 'hold-timeout', condition), ...rules];
}
