import { traefikFlag } from '@berth/api/ingress';
import type { Origin } from '../document/compose-value.ts';
import type { ComposeService, Conversion } from './object-parts.ts';
import { containerLabels } from './pods.ts';

export interface Label {
  /** The rest of the key after the name of the router, service or middleware, as it is written. */
  readonly key: string;
  readonly value: string;
  readonly at: Origin;
}

/** The labels with which one Compose service defines a router, a service or a middleware. */
export interface Definition {
  /** For example `http.routers`. */
  readonly section: string;
  readonly name: string;
  readonly owner: ComposeService;
  /** The owner has the label `traefik.enable`. */
  readonly isEnabled: boolean;
  readonly at: Origin;
  /** By their keys in lower case, because Traefik ignores case. */
  readonly options: ReadonlyMap<string, Label>;
}

export interface IgnoredLabel {
  /** The Compose service that has it. */
  readonly service: string;
  readonly key: string;
  readonly at: Origin;
  readonly message: string;
}

export interface TraefikLabels {
  readonly definitions: readonly Definition[];
  /** Why no router of a Compose service can be trusted, with a remedy. */
  readonly faults: ReadonlyMap<ComposeService, string>;
  readonly ignored: readonly IgnoredLabel[];
}

const definitionKey = /^traefik\.(http\.(?:routers|services|middlewares)|(?:tcp|udp)\.routers)\.([^.]+)\.(.+)$/i;
/** The proxy reaches every pod directly. The warning about a TCP or UDP router covers its other labels. */
const needlessKey =
  /^traefik\.(?:enable$|(?:docker|swarm)\.(?:network|lbswarm|allownonrunning)$|(?:tcp|udp)\.(?:services|middlewares)\.)/i;
const version1Key = /^traefik\.(?:[^.]+\.)?(?:frontend|backend|port|protocol)\b/i;

/** Groups the labels of the enabled services, and warns of those that belong to no group. */
export function traefikLabels(services: readonly ComposeService[], conversion: Conversion): TraefikLabels {
  const { problems } = conversion;
  const definitions = new Map<string, Definition & { readonly options: Map<string, Label> }>();
  const faults = new Map<ComposeService, string>();
  const ignored: IgnoredLabel[] = [];
  for (const owner of services) {
    const pairs = [
      ...containerLabels(owner, conversion),
      ...(owner.fields.fields('deploy')?.pairs('labels') ?? []),
    ].filter(([key]) => /^traefik\./i.test(key));
    const [, enable = '', enableAt] = pairs.findLast(([key]) => /^traefik\.enable$/i.test(key)) ?? [];
    const isEnabled = enableAt === undefined || traefikFlag(enable.trim());
    if (isEnabled === false) continue;
    if (isEnabled === undefined)
      faults.set(owner, `traefik.enable is ${JSON.stringify(enable)}; set it to true or false`);
    const define = (section: string, name: string, at: Origin) => {
      const id = `${owner.name} ${section} ${name}`;
      const definition = definitions.get(id) ?? {
        section,
        name,
        owner,
        at,
        isEnabled: enableAt !== undefined,
        options: new Map<string, Label>(),
      };
      definitions.set(id, definition);
      return definition;
    };
    const count = definitions.size;
    for (const [full, value = '', at] of pairs) {
      const [, section = '', name = '', key] = definitionKey.exec(full) ?? [];
      if (key !== undefined)
        define(section.toLowerCase(), name.toLowerCase(), at).options.set(key.toLowerCase(), {
          key,
          value: value.trim(),
          at,
        });
      else if (!needlessKey.test(full)) {
        problems.warn(at, `ignored: ${remedyFor(full)}`);
        ignored.push({
          service: owner.name,
          key: full,
          at,
          message: `the label ${full} is ignored: ${remedyFor(full)}`,
        });
        if (/middleware|^traefik\.https?\..*(?:entrypoint|\.rule$)/i.test(full))
          faults.set(owner, `the label ${full} is unknown and may be meant to restrict it; correct its name`);
      }
    }
    // Traefik makes a router for an enabled container that defines none.
    if (enableAt !== undefined && definitions.size === count) define('http.routers', owner.name, enableAt);
  }
  return { definitions: [...definitions.values()], faults, ignored };
}

function remedyFor(key: string): string {
  if (version1Key.test(key)) return 'this label belongs to Traefik 1; use traefik.http.routers labels, or x-berth-host';
  if (/^traefik\.tls\./i.test(key)) return 'TLS stores are not converted; set a default certificate on the Entrance';
  if (/^traefik\.(?:constraint|tags)/i.test(key))
    return 'constraints do not select a proxy; remove the label, and select an Entrance with entrypoints';
  return 'not a label of a Traefik router, service or middleware; correct its name, or remove it';
}

/** The items of `option=a,b`, or of `option[0]=a` and `option[1]=b`. */
export function listOption({ options }: Definition, option: string): readonly string[] {
  return [...options]
    .filter(([key]) => key.replace(/\[\d+\]$/, '') === option)
    .sort(([one], [other]) => one.length - other.length || (one < other ? -1 : 1))
    .flatMap(([, { value }]) => splitList(value));
}

export function splitList(text: string): readonly string[] {
  return text.split(',').flatMap((item) => item.trim() || []);
}

/** The name in a reference to something that labels define. Other references keep their `@PROVIDER`. */
export function localName(reference: string): string {
  return reference.toLowerCase().replace(/@(?:docker|swarm)$/, '');
}
