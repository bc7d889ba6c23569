import { defaultAmong, type Ingress, resources } from '@berth/api';
import {
  defaultEntranceName,
  type Entrance,
  type EntranceSpec,
  ingressClassAnnotation,
  sharesDefaultPorts,
} from '@berth/api/ingress';
import { systemNamespace } from '../inputs/route-inputs.ts';
import { comparedByValue, type Step, type StepView } from '../inputs/step-cache.ts';

const entryPointsAnnotation = 'traefik.ingress.kubernetes.io/router.entrypoints';
export const defaultIngressClassAnnotation = 'ingressclass.kubernetes.io/is-default-class';
/** With the name of an Entrance, it identifies that Entrance's frontends and Service, in place of a Gateway's key. */
const entrancePrefix = 'entrance:';

type Scheme = 'http' | 'https';
const bothSchemes: readonly Scheme[] = ['http', 'https'];
const usualEntryPoints = { http: ['web', 'http'], https: ['websecure', 'web-secure', 'https'] };

/** An Entrance with its defaults. */
export interface EntranceSettings {
  readonly name: string;
  readonly spec: EntranceSpec;
  /** The `gateway` of its frontends, challenges and Service. Undefined for those of the default Entrance. */
  readonly gateway: string | undefined;
  readonly ports: Readonly<Record<Scheme, number>>;
  /** Several Entrances use its frontends, so its source ranges apply to its routes. */
  readonly isShared: boolean;
  readonly middlewareNamespaces: readonly string[];
}

/** Where an Ingress is served. */
export interface IngressEntrance extends EntranceSettings {
  /** Those that its entry points name. */
  readonly schemes: readonly Scheme[];
  /** With an error, its paths respond with 503 at the default Entrance. */
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

/** The default Entrance comes first, and is included even if no object defines it. */
export const allEntrances: Step<readonly EntranceSettings[]> = comparedByValue((view) => {
  const { apiVersion, kind } = resources.entrances;
  const stored = view.of(resources.entrances);
  const base: Entrance = stored.get(defaultEntranceName) ?? { apiVersion, kind, metadata: {} };
  const others = stored.list().filter((each) => each !== base);
  return [base, ...others.sort((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1))].map((object) => {
    const {
      metadata: { name = defaultEntranceName },
      spec = {},
    } = object;
    const isSeparate = object !== base && !sharesDefaultPorts(object);
    const listed = [spec, base.spec].find((each) => each?.middlewareNamespaces?.length)?.middlewareNamespaces;
    return {
      name,
      spec,
      gateway: isSeparate ? entrancePrefix + name : undefined,
      ports: (isSeparate ? spec : base.spec)?.ports ?? { http: 80, https: 443 },
      isShared: !isSeparate && others.some(sharesDefaultPorts),
      middlewareNamespaces: listed ?? [systemNamespace],
    };
  });
});

export const entranceNamed: Step<EntranceSettings | undefined> = comparedByValue((view, name) =>
  view.result(allEntrances).find((each) => each.name === name),
);

export function defaultEntrance(view: StepView): EntranceSettings {
  return view.result(entranceNamed, defaultEntranceName) as EntranceSettings;
}

export function namespaceRefusal(
  { name, spec: { namespaces = [] } }: EntranceSettings,
  namespace: string,
): string | undefined {
  if (namespaces.length === 0 || namespaces.includes(namespace)) return undefined;
  return `the namespace ${namespace} may not use the Entrance ${name}; an administrator can add it to spec.namespaces`;
}

export function suggestsInternal(name: string): boolean {
  return /internal|private|intranet|tailscale|(^|[.-])(lan|vpn)($|[.-])/.test(name);
}

/** For a class or Gateway that nothing restricts, although its name suggests that. */
export function publicNameWarning(kind: string, name: string, { gateway, spec }: EntranceSettings): string | undefined {
  const isRestricted = gateway !== undefined || (spec.sourceRanges ?? []).length > 0;
  if (isRestricted || !suggestsInternal(name)) return undefined;
  return `the ${kind} ${name} has no Entrance that restricts it, so it is served on the public addresses to every client; name an Entrance with sourceRanges or an address in the parameters of its class`;
}

/** The Entrance that the parameters of a class name, or why there is none. */
export function referencedEntrance(
  view: StepView,
  field: string,
  { group = '', kind, name }: { readonly group?: string | undefined; readonly kind?: string; readonly name: string },
): EntranceSettings | string {
  if (group !== resources.entrances.group || kind !== resources.entrances.kind)
    return `${field} names the kind ${kind} of the group "${group}"; expected the kind Entrance of the group berth.dev`;
  return view.result(entranceNamed, name) ?? `${field} names the Entrance ${name}, which does not exist; create it`;
}

/** Resolves the class of an Ingress, and Traefik's annotation of entry points. */
export function entranceOf(
  view: StepView,
  { metadata: { annotations, namespace = '' }, spec }: Ingress,
): IngressEntrance {
  const ofClass = view.result(classEntrance, spec?.ingressClassName ?? annotations?.[ingressClassAnnotation] ?? '');
  const names = (annotations?.[entryPointsAnnotation] ?? '').split(',').flatMap((name) => name.trim() || []);
  const entrance = names.length === 0 || ofClass.errors.length > 0 ? ofClass : atEntryPoints(view, ofClass, names);
  const refusal = namespaceRefusal(entrance, namespace);
  return refusal === undefined || entrance.errors.length > 0 ? entrance : refused(view, refusal);
}

function refused(view: StepView, error: string): IngressEntrance {
  return { ...defaultEntrance(view), schemes: bothSchemes, errors: [error], warnings: [] };
}

/** The empty name means the default IngressClass. */
export const classEntrance: Step<IngressEntrance> = comparedByValue((view, wanted) => {
  const classes = view.of(resources.ingressClasses);
  const object =
    wanted === ''
      ? defaultAmong(classes.list(), ({ metadata }) => metadata.annotations?.[defaultIngressClassAnnotation] === 'true')
      : classes.get(wanted);
  const [name, reference] = [object?.metadata.name ?? wanted, object?.spec?.parameters];
  const field = `spec.parameters of the IngressClass ${name}`;
  const named = reference && referencedEntrance(view, field, { ...reference, group: reference.apiGroup });
  // The parameters of a previous controller do not stop its Ingresses, but a misspelled reference to an Entrance does.
  if (typeof named === 'string' && /berth|entrance/i.test(`${reference?.apiGroup} ${reference?.kind}`))
    return refused(view, named);
  const entrance = typeof named === 'object' ? named : defaultEntrance(view);
  const warnings = [publicNameWarning('IngressClass', name, entrance), named].filter(
    (each) => typeof each === 'string',
  );
  return { ...entrance, schemes: bothSchemes, errors: [], warnings };
});

/** An annotation cannot move an Ingress out of a class that has an Entrance of its own. */
function atEntryPoints(view: StepView, ofClass: IngressEntrance, names: readonly string[]): IngressEntrance {
  const candidates = ofClass.name === defaultEntranceName ? view.result(allEntrances) : [ofClass];
  const meanings = new Map<string, { readonly entrance: EntranceSettings; readonly scheme: Scheme }>();
  for (const scheme of bothSchemes)
    if (ofClass.spec.entryPoints?.[scheme] === undefined)
      for (const name of usualEntryPoints[scheme]) meanings.set(name, { entrance: ofClass, scheme });
  for (const entrance of candidates.toReversed())
    for (const scheme of bothSchemes)
      for (const name of entrance.spec.entryPoints?.[scheme] ?? [])
        meanings.set(name.toLowerCase(), { entrance, scheme });
  const meant = names.map((name) => meanings.get(name.toLowerCase()));
  const named = new Set(meant.map((each) => each?.entrance.name));
  const chosen = candidates.find(({ name }) => named.has(name));
  const others = names.filter((_name, at) => chosen === undefined || meant[at]?.entrance.name !== chosen.name);
  const found = `annotation ${entryPointsAnnotation} names ${others.join(', ').slice(0, 200)}`;
  if (chosen === undefined)
    return refused(
      view,
      `${found}; expected one of ${[...meanings.keys()].join(', ')}; an administrator can add a name to spec.entryPoints of an Entrance`,
    );
  const partly = `${found}, where it is not served: an Ingress has one Entrance, here ${chosen.name}; create another Ingress for each other Entrance`;
  return {
    ...chosen,
    schemes: bothSchemes.filter((scheme) =>
      meant.some((each) => each?.entrance.name === chosen.name && each.scheme === scheme),
    ),
    errors: [],
    warnings: [...(chosen.name === ofClass.name ? ofClass.warnings : []), ...(others.length > 0 ? [partly] : [])],
  };
}
