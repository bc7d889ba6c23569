import type { ProxyRoute } from '@berth/api';
import type { ConfigWriter } from './config-writer.ts';
import { namespaceId } from './filter-context.ts';
import type { ProxySettings } from './proxy-settings.ts';

/** Limits the open requests and streams of each namespace to half of the proxy's connections, if it has several. */
export class NamespaceShares {
  readonly #isShared: boolean;
  readonly #requestsMax: number;

  /** May begin a section. */
  constructor(out: ConfigWriter, routes: readonly ProxyRoute[], { connectionsMax }: ProxySettings) {
    const namespaces = [...new Set(routes.map(({ source }) => source.namespace))];
    this.#isShared = namespaces.length > 1;
    this.#requestsMax = Math.ceil(connectionsMax / 2);
    // Threads that see a namespace for the first time at once each allocate an entry.
    const size = namespaces.length + 100;
    if (this.#isShared) out.section('backend shares', [`stick-table type string len 128 size ${size} store conn_cur`]);
  }

  /** The rules for each backend of the route. */
  rules({ source }: ProxyRoute, mode: 'http' | 'tcp'): readonly string[] {
    if (!this.#isShared) return [];
    const [phase, refusal] =
      mode === 'http' ? ['http-request', 'deny deny_status 503'] : ['tcp-request content', 'reject'];
    return [
      `${phase} track-sc0 str(${namespaceId(source)}) table shares`,
      `${phase} ${refusal} if { sc0_conn_cur gt ${this.#requestsMax} }`,
    ];
  }
}
