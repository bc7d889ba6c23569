import {
  type ApiObject,
  base64Encode,
  formatIpv4,
  type Kind,
  type Node,
  parseCidr,
  resources,
  type Secret,
  type Stored,
} from '@berth/api';
import {
  type Gateway,
  gatewayResources,
  ingressClassAnnotation,
  ingressStatusOf,
  proxyNodes,
  proxyStatusAnnotation,
  servingProxyOf,
} from '@berth/api/ingress';
import { createCaCertificate, generateKeyPair } from '@berth/control-plane';
import { connectRouteCompiler, controllerName, systemNamespace } from '@berth/controllers';
import { type KindCache, type ObjectCache, ObjectIndex, objectKey } from '@berth/registry';
import { readKeyPair, type World } from '@berth/world';
import type { Withheld } from '../state/withheld.ts';

// A fork runs no proxy and has no Secret values, and a team may not list the classes. The route compiler needs them all.

export type ObjectView = Pick<ObjectCache, 'of'>;
type SecretData = Readonly<Record<string, string>>;

const encoded = (text: string): string => base64Encode(new TextEncoder().encode(text));
/** The hash of an empty password. No proxy receives it. */
const assumedHash = '{SHA}2jmj7l5rSw0yVb/vlWAYkK/YBwk=';
export const assumedUsers: SecretData = { auth: encoded(`user:${assumedHash}`) };
const newProxy = { state: 'ready', ports: [], challenges: [], holds: true };
/** For the proxies of nodes whose pod network is withheld. */
const reservedRange = parseCidr('198.18.0.0/15');
const builtInClass = 'berth';

/** A valid certificate for no host. */
export async function assumedCertificate(world: World): Promise<SecretData> {
  const keys = await generateKeyPair();
  const pem = await createCaCertificate(world, keys, { commonName: 'assumed', lifetimeMs: 86_400_000 });
  return { 'tls.crt': encoded(pem), 'tls.key': encoded(keys.privateKey) };
}

export function indexOf(resource: string, objects: Iterable<ApiObject>): ObjectIndex {
  const index = new ObjectIndex(resource);
  for (const object of objects as Iterable<Stored<ApiObject>>) index.put(objectKey(object.metadata), object);
  return index;
}

/** The view with other objects of some resources. They are made on first use. */
export function replacing(
  view: ObjectView,
  replacements: Readonly<Record<string, () => KindCache<ApiObject>>>,
): ObjectView {
  const made = new Map<string, KindCache<ApiObject>>();
  const of = (kind: Kind | string): KindCache<ApiObject> => {
    const resource = typeof kind === 'string' ? kind : kind.resource;
    const objects = made.get(resource) ?? replacements[resource]?.() ?? view.of(resource);
    made.set(resource, objects);
    return objects;
  };
  return { of } as ObjectView;
}

/** Each node that should run a proxy has a ready one, because policies are compared only with proxies that run. */
export function withProxies(view: ObjectView): ObjectView {
  const { ingresses, nodes } = resources;
  const withProxy = (node: Node, index: number): Node => {
    // The faults that a real proxy has reported concern the routes before the change.
    const status = JSON.stringify({ ...(servingProxyOf(node) ?? newProxy), faults: {}, stale: undefined });
    return {
      ...node,
      metadata: { ...node.metadata, annotations: { ...node.metadata.annotations, [proxyStatusAnnotation]: status } },
      spec: { podCIDR: `${formatIpv4(reservedRange.base + 4 * index)}/30`, ...node.spec },
    };
  };
  const replaced = replacing(view, {
    [nodes.resource]: () => indexOf(nodes.resource, proxyNodes(view.of(nodes).list()).map(withProxy)),
    // The compiler keeps its results with the index of the Ingresses.
    [ingresses.resource]: () => indexOf(ingresses.resource, view.of(ingresses).list()),
  });
  connectRouteCompiler(replaced, { readKeyPair });
  return replaced;
}

/** Whether the fork has the Secret with its values. */
export function hasValues(secret: Secret | undefined): boolean {
  const values = Object.values(secret?.data ?? {});
  return secret !== undefined && (values.length === 0 || values.some((value) => value !== ''));
}

/** Each Secret whose values are unknown has the content that its routes need. */
export function withAssumedSecrets(view: ObjectView, withheld: Withheld, certificate: SecretData): ObjectView {
  const { ingresses, secrets } = resources;
  const all = view.of(ingresses).list();
  const listeners = [gatewayResources.gateways, gatewayResources.listenerSets].flatMap(
    (resource) => view.of(resource).list() as readonly Stored<Gateway>[],
  );
  const certificates = new Set([
    ...all.flatMap(
      ({ metadata, spec }) => spec?.tls?.map(({ secretName }) => `${metadata.namespace}/${secretName}`) ?? [],
    ),
    ...listeners.flatMap(({ metadata, spec }) =>
      spec.listeners
        .flatMap(({ tls }) => tls?.certificateRefs ?? [])
        .map(({ name, namespace = metadata.namespace }) => `${namespace}/${name}`),
    ),
  ]);
  const userMaps = new Set(
    all.flatMap(({ metadata: { annotations = {}, namespace } }) => {
      const [name, type] = ['', '-type'].map((end) => annotations[`nginx.ingress.kubernetes.io/auth-secret${end}`]);
      return type === 'auth-map' ? `${namespace}/${name?.split('/').at(-1)}` : [];
    }),
  );
  const assumed = new Map<string, Stored<Secret> | undefined>();
  const assume = (key: string): Stored<Secret> | undefined => {
    const [namespace = '', name = ''] = key.split('/');
    const stored = view.of(secrets).get(key);
    // The copy of a certificate would be served in place of its original.
    if (hasValues(stored) || name.startsWith('berth-certificate-')) return stored;
    if (stored === undefined && !withheld.has(secrets.resource, namespace)) return undefined;
    const users = userMaps.has(key) ? encoded(assumedHash) : assumedUsers['auth'];
    const keys = Object.keys(stored?.data ?? (certificates.has(key) ? certificate : assumedUsers));
    const data = Object.fromEntries(keys.map((each) => [each, certificate[each] ?? users]));
    return { ...(stored ?? { metadata: { namespace, name, uid: key } }), data } as Stored<Secret>;
  };
  const get = (key: string) => (assumed.has(key) ? assumed : assumed.set(key, assume(key))).get(key);
  const objects = { get, list: (namespace?: string) => view.of(secrets).list(namespace) };
  return replacing(view, { [secrets.resource]: () => objects as unknown as KindCache<ApiObject> });
}

/** The withheld classes that are known to be Berth's: its own, and those of the `known` Ingresses that have its status. */
export function withAssumedClasses(view: ObjectView, withheld: Withheld, known: ObjectView): ObjectView {
  const { ingressClasses, ingresses, namespaces } = resources;
  const names = known
    .of(ingresses)
    .list()
    .filter((ingress) => ingressStatusOf(ingress).state !== '')
    .flatMap(({ metadata, spec }) => spec?.ingressClassName ?? metadata.annotations?.[ingressClassAnnotation] ?? []);
  const isDefault = { 'ingressclass.kubernetes.io/is-default-class': 'true' };
  const objects: Readonly<Record<string, readonly object[]>> = {
    [ingressClasses.resource]: [...names, builtInClass].map((name) => ({
      metadata: { name, annotations: name === builtInClass ? isDefault : {} },
      spec: { controller: controllerName },
    })),
    [gatewayResources.gatewayClasses]: [{ metadata: { name: builtInClass }, spec: { controllerName } }],
    [namespaces.resource]: [
      { metadata: { name: systemNamespace, labels: { 'kubernetes.io/metadata.name': systemNamespace } } },
    ],
  };
  const replacements = Object.entries(objects)
    .filter(([resource]) => withheld.has(resource))
    .map(([resource, own]) => [
      resource,
      () => indexOf(resource, [...(own as ApiObject[]), ...view.of(resource).list()]),
    ]);
  return replacing(view, Object.fromEntries(replacements));
}
