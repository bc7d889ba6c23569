import { resources, type Service, type StatefulSet, type Stored, startDependencies } from '@berth/api';
import { dnsAliasesOf } from '@berth/api/stack';
import { objectKey } from '@berth/registry';
import type { Setting } from '../model/pod-config.ts';
import { type ClusterState, idOf, type Workload } from './cluster-state.ts';

/** Evidence that a workload connects to a host of the cluster. */
export interface Mention {
  /** Such as `the variable DB_HOST`. */
  readonly origin: string;
  readonly isVariable?: boolean;
  /** In lower case. */
  readonly host: string;
  readonly port: number | undefined;
  /** No report may quote the host, unless it is the name of a Service. */
  readonly isSecret: boolean;
}

type Address = Pick<Mention, 'host' | 'port'>;

/** Only the start of a longer file is searched. */
const searchedCharactersMax = 100_000;
const hostPattern =
  /(?<![\w.$-])((?:\d{1,62}-?)?[a-z][\w-]{0,62}(?:\.[a-z\d][\w-]{0,62}){0,7})\.?(?::(\d{2,5})(?![\w.]))?(?![\w-])/gi;
const afterScheme = /:\/\/(?:[^\s/@]*@)?$/;
/** A bare word is a host only after a key or a command that says so: `APP=web` names no Service. */
const afterHostKey =
  /(?:(?:host|hostname|addr|address|server|endpoint|upstream|backend|broker|target|service|url|uri)s?["']?\s*[=: ]\s*["'[]?|(?:^|\s)(?:-h|nc(?: -\w+(?: \d+)?)*|nslookup|ping|curl(?: -\w+)*|wget(?: -[\w-]+)*) )$/i;
const schemePorts: ReadonlyMap<string | undefined, number> = new Map([
  ['http', 80],
  ['https', 443],
]);

function addressesIn(text: string): readonly Address[] {
  const searched = text.slice(0, searchedCharactersMax);
  return [...searched.matchAll(hostPattern)].flatMap(({ 0: whole, 1: name = '', 2: digits, index }) => {
    const start = Math.max(0, index - 100);
    const line = searched.slice(start, index).split('\n').at(-1) ?? '';
    const [host, rest] = [name.toLowerCase(), searched.slice(index + whole.length, index + whole.length + 100)];
    const isUrl = afterScheme.test(line);
    if (/^\s*(?:#|\/\/)/.test(line) || (isUrl && /^[^\s/@]*@/.test(rest)) || /^:\/\//.test(rest)) return [];
    if (!isUrl && digits === undefined && !/\.svc(?:\.|$)/.test(host) && !afterHostKey.test(line)) return [];
    const scheme = isUrl && !rest.startsWith(':') ? /(\w+):\/\/[^/]*$/.exec(line)?.[1] : undefined;
    return { host, port: digits === undefined ? schemePorts.get(scheme) : Number(digits) };
  });
}

/** No other container starts while an init container waits for a host. */
export const initCommand = 'the command of an init container';

function originOf({ template }: Workload, { container, kind, name }: Setting): string {
  if (kind !== 'command') return `the ${kind} ${name}`;
  const init = template.spec.initContainers?.find((each) => each.name === container);
  return init === undefined || init.restartPolicy === 'Always' ? 'the command' : initCommand;
}

/** Finds the Services that the workloads of one state name. */
export class ServiceMentions {
  readonly #state: ClusterState;
  /** Many workloads share a ConfigMap, and both states share most texts. */
  readonly #addresses: Map<string, readonly Address[]>;
  readonly #mentions = new Map<Workload, readonly Mention[]>();
  readonly #aliases: ReadonlyMap<string, Stored<Service>>;

  constructor(state: ClusterState, other?: ServiceMentions) {
    this.#state = state;
    this.#addresses = other === undefined ? new Map() : other.#addresses;
    this.#aliases = new Map(
      state
        .of(resources.services)
        .list()
        .flatMap((service) => {
          const { metadata } = service;
          return dnsAliasesOf(metadata).map((alias) => [`${metadata.namespace}/${alias}`, service] as const);
        }),
    );
  }

  of(workload: Workload): readonly Mention[] {
    const known = this.#mentions.get(workload) ?? [...this.#inSettings(workload), ...this.#declared(workload)];
    this.#mentions.set(workload, known);
    return known;
  }

  /** The Service that a pod of the namespace finds under this name, or one of whose pods it finds. */
  resolve(namespace: string, host: string): Stored<Service> | undefined {
    const services = this.#state.of(resources.services);
    const relative = host.replace(`.svc.${this.#state.domain}`, '.svc');
    const labels = relative
      .replace(/\.svc$/, '')
      .replaceAll('_', '-')
      .split('.');
    const places = [...(relative.endsWith('.svc') ? [] : [[...labels, namespace]]), labels];
    for (const place of places) {
      const [owner, name] = place.toReversed();
      const service = services.get(`${owner}/${name}`);
      if (service !== undefined && (place.length === 2 || (place.length === 3 && service.spec.clusterIP === 'None')))
        return service;
    }
    return this.#aliases.get(`${namespace}/${host}`);
  }

  /** Whether only the cluster's DNS can answer for this name. */
  isInternal(host: string): boolean {
    const [, second, ...rest] = host.split('.');
    if (second === undefined) return host !== 'localhost';
    return (
      /\.svc(?:\.|$)/.test(host) ||
      (rest.length === 0 && this.#state.of(resources.namespaces).get(second) !== undefined)
    );
  }

  #inSettings(workload: Workload): readonly Mention[] {
    const { settings } = workload.config;
    const texts = new Map(settings.map(({ container, name, text }) => [`${container} ${name}`, text]));
    return settings.flatMap((setting) => {
      const { container, isSecret, kind, name } = setting;
      const text = kind === 'variable' ? `${name}=${setting.text}` : setting.text;
      const addresses = this.#addresses.get(text) ?? addressesIn(text);
      this.#addresses.set(text, addresses);
      const portName = kind === 'variable' && /HOST$/.test(name) ? name.replace(/HOST$/, 'PORT') : undefined;
      const paired = portName && texts.get(`${container} ${portName}`);
      const linked = [...text.matchAll(/\b([A-Z\d][A-Z\d_]{0,62})_SERVICE_HOST\b(?!=)/g)].map(([, service = '']) => ({
        host: service.toLowerCase(),
        port: undefined,
      }));
      return [...addresses, ...linked].map(({ host, port }) => ({
        ...{ host, isSecret, origin: originOf(workload, setting), isVariable: kind === 'variable' },
        port: port ?? (Number(paired) || undefined),
      }));
    });
  }

  /** Compose's `depends_on`, and the governing Service of a StatefulSet. */
  #declared({ namespace, object, template }: Workload): readonly Mention[] {
    const services = this.#state.of(resources.services);
    const mention = (origin: string, host: string): Mention => ({ origin, host, port: undefined, isSecret: false });
    const dependencies = startDependencies(template).flatMap(({ kind, name }) => {
      const labels = this.#state.workloads.get(idOf(kind, { namespace, name }))?.template.metadata.labels;
      const selector = Object.entries(services.get(objectKey({ namespace, name }))?.spec.selector ?? {});
      return kind !== 'Job' && selector.every(([key, value]) => labels?.[key] === value)
        ? mention('depends_on', name)
        : [];
    });
    const governing = object.kind === 'StatefulSet' ? (object as Stored<StatefulSet>).spec.serviceName : undefined;
    return [...dependencies, ...(governing ? [mention('spec.serviceName', governing)] : [])];
  }
}
