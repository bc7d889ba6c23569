import type { ApiObject } from '@berth/api';
import { middlewareObjectName } from '@berth/api/ingress';
import { isTree, middlewareObjects, type Surroundings } from '../convert/middleware-objects.ts';

interface FileEntry {
  readonly name: string;
  /** Its path in the document, such as `http.routers.nas`. */
  readonly path: string;
  /** It has the form `problem; remedy`. */
  readonly problem: string;
}

export interface DynamicFile {
  /** RouteMiddlewares, and the Secrets with their users. Routes find them as `NAME@file`. */
  readonly objects: readonly ApiObject[];
  /** None is converted. */
  readonly routers: readonly FileEntry[];
  /** The middlewares that are not converted. */
  readonly rejected: readonly FileEntry[];
  /** The options of TLS that restrict connections, by name. */
  readonly tlsOptions: readonly { readonly name: string; readonly options: readonly string[] }[];
}

/** The proxy accepts TLS 1.2 and 1.3 with the library's ciphers, and needs a certificate for the server name. */
function isUsual([option, value]: readonly [string, unknown]): boolean {
  if (/^minversion$/i.test(option)) return value === 'VersionTLS12';
  return /^(?:snistrict|preferserverciphersuites)$/i.test(option);
}

/** Converts a parsed file of Traefik's dynamic configuration. */
export function traefikDynamicFile(
  document: unknown,
  { namespace, readFile }: { readonly namespace: string } & Pick<Surroundings, 'readFile'>,
): DynamicFile {
  const entriesOf = (value: unknown) => (isTree(value) ? Object.entries(value) : []);
  const section = (path: string) =>
    entriesOf(
      path
        .split('.')
        .reduce((value, name) => entriesOf(value).find(([key]) => key.toLowerCase() === name)?.[1], document),
    );
  const [objects, rejected]: [ApiObject[], FileEntry[]] = [[], []];
  for (const [name, same] of Map.groupBy(section('http.middlewares'), ([key]) => middlewareObjectName(key))) {
    const written = same[0]?.[1];
    let result = middlewareObjects(written, { metadata: { name, namespace }, readFile, reference: (each) => each });
    if (JSON.stringify(written ?? '').includes('{{')) result = 'it has a Go template; replace that with its value';
    if (same.length > 1) result = `several middlewares would be named ${name}; rename one`;
    if (typeof result !== 'string') objects.push(...result.secrets, result.middleware);
    else for (const [key] of same) rejected.push({ name: key, path: `http.middlewares.${key}`, problem: result });
  }
  const routers = (path: string, problem: string) =>
    section(path).map(([name]) => ({ name, path: `${path}.${name}`, problem }));
  const stream = 'TCP and UDP routers are not converted; publish the port with a LoadBalancer Service';
  return {
    objects,
    rejected,
    routers: [
      ...routers('http.routers', 'the routers of a file are not converted; write an Ingress for it'),
      ...routers('tcp.routers', stream),
      ...routers('udp.routers', stream),
    ],
    tlsOptions: section('tls.options').map(([name, settings]) => ({
      name,
      options: entriesOf(settings).flatMap((entry) => (isUsual(entry) ? [] : entry[0])),
    })),
  };
}
