import { type Pod, resources, type ServicePortReference } from '@berth/api';
import type { AnyObject, View } from '../../controller.ts';
import { unknownToNginx } from '../annotations/nginx-annotation-rows.ts';
import { certificateProblems } from '../certificates/certificate-problems.ts';
import { entranceEffects } from '../entrances/entrance-effects.ts';
import type { CompiledRoute } from '../gateway/gateway-routes.ts';
import { ProxyAccess } from '../inputs/proxy-access.ts';
import { certificatePrefix, servicePort } from '../inputs/route-inputs.ts';
import { StepPass } from '../inputs/step-cache.ts';
import type { IngressReport } from '../table/namespace-results.ts';
import { type Compilation, compileRoutes } from '../table/route-compiler.ts';
import { failuresOf } from './ingress-status.ts';
import { listenersOf, needsOf, type RouteNeeds, servicesOf } from './route-needs.ts';

/** What the status of an Ingress or route would say, apart from what depends on running pods and proxies. */
export interface RouteFindings {
  readonly object: AnyObject;
  /** The names of the Entrances that serve it. */
  readonly entrances: readonly string[];
  /** With one of these, nothing of the object is served. */
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
  /** The compiler's warnings because of which some requests fail, or do not reach the object. */
  readonly failures: readonly string[];
  /** Warnings about what the previous controller ignores too. */
  readonly notes: readonly string[];
  /** The warnings about a new certificate that is held back, and about a served one that clients reject. */
  readonly certificates: Readonly<Record<'held' | 'rejected', readonly string[]>>;
}

export interface FindingOptions {
  readonly nowMs: number;
  /** Whether the names and dates of the certificate in this Secret mean anything. */
  isKnownSecret(secretKey: string): boolean;
  /** Pods like those that a Service will select, for the comparison with network policies. */
  podsOf(serviceKey: string): readonly Pod[];
}

type Problems = Omit<RouteFindings, 'certificates' | 'notes' | 'object'>;

/** An object that the built-in controller does not serve is absent. */
export function routeFindings(view: Pick<View, 'of'>, options: FindingOptions): readonly RouteFindings[] {
  const compilation = compileRoutes(view);
  const access = new ProxyAccess(view);
  const blocked = ({ name, namespace, port }: ServicePortReference): readonly string[] => {
    const key = `${namespace}/${name}`;
    const declared = servicePort(view, key, port);
    const target = 'reason' in declared ? port : (declared.targetPort ?? port);
    return options.podsOf(key).flatMap((pod) => {
      const named = pod.spec.containers.flatMap(({ ports = [] }) => ports).find((each) => each.name === target);
      const problem = access.problemOf(pod, typeof target === 'number' ? target : (named?.containerPort ?? port));
      return problem === undefined ? [] : `Service ${key} ${problem.message}`;
    });
  };
  const ofCertificates = ({ certificates }: RouteNeeds, kinds: readonly ('held' | 'rejected')[]): readonly string[] =>
    certificates.flatMap(([host, key]) => {
      const secret = key.slice(certificatePrefix.length);
      if (!options.isKnownSecret(secret)) return [];
      const problems = certificateProblems(view, secret, [host], options.nowMs);
      return kinds.flatMap((kind) => problems[kind] ?? []).map((text) => `Secret ${secret} ${text}`);
    });
  const unmet = (needs: RouteNeeds): readonly string[] => [
    ...needs.routes.flatMap(([, route]) => servicesOf(route)).flatMap(blocked),
    ...ofCertificates(needs, ['held', 'rejected']),
  ];
  const routes = compilation.routes.filter(({ parents }) => parents.length > 0);
  return [...compilation.ingresses.reports, ...routes].map((each) => {
    const { entrances, errors, failures, warnings } =
      'ingress' in each ? ofIngress({ compilation, view }, each) : ofRoute(compilation, each);
    const all = [...new Set([...warnings, ...needsOf(each).flatMap(unmet)])];
    const about = (kind: 'held' | 'rejected') =>
      needsOf(each)
        .flatMap((needs) => ofCertificates(needs, [kind]))
        .map(withRemedy);
    return {
      certificates: { held: about('held'), rejected: about('rejected') },
      object: 'ingress' in each ? each.ingress : each.route,
      entrances,
      errors: [...new Set(errors)].map(withRemedy),
      failures: [...new Set(failures)].map(withRemedy),
      warnings: all.filter((text) => !text.endsWith(unknownToNginx)).map(withRemedy),
      notes: all.filter((text) => text.endsWith(unknownToNginx)),
    };
  });
}

/** For the messages that a status leaves without one. */
const remedies: readonly (readonly [RegExp, string])[] = [
  [/has no TCP port \S+$/, 'add the port to the Service, or to expose of its Compose service'],
  [/does not exist$/, 'create it, or correct its name'],
  [/is served by another Ingress$/, 'remove the path from one of them'],
  [/share-hosts$/, 'annotate its Ingress, or move both into one namespace or stack'],
];

function withRemedy(message: string): string {
  const remedy = remedies.find(([pattern]) => pattern.test(message))?.[1];
  return remedy === undefined ? message : `${message}; ${remedy}`;
}

function ofIngress(context: Parameters<typeof failuresOf>[0], report: IngressReport): Problems {
  const { errors, source, warnings } = report;
  const failures = [
    ...failuresOf(context, report),
    ...warnings.filter((text) => text.endsWith('is served by another Ingress')),
  ];
  return { entrances: [source.entrance.name], errors, failures, warnings };
}

function ofRoute({ omissions }: Compilation, compiled: CompiledRoute): Problems {
  const { parents, route, rules } = compiled;
  const outcomes = parents.map((parent) => {
    const { gateway, reference, rejection } = parent;
    const cause = gateway.gateway.rejection ?? rejection;
    const listeners = listenersOf(compiled, parent);
    const faults = listeners.flatMap(({ isServed, rejection, spec, unresolved }) => {
      const fault = rejection ?? unresolved;
      return fault === undefined ? [] : `listener ${spec.name}${isServed ? '' : ' is not served'}: ${fault.message}`;
    });
    const failures =
      cause === undefined ? faults : [`parent ${reference.name} does not serve the route: ${cause.message}`];
    return {
      isServed: rejection === undefined && listeners.some(({ isServed }) => isServed),
      failures,
      messages: [...failures, ...[gateway.entrance.warning ?? [], gateway.entrance.effects.warnings].flat()],
    };
  });
  const dropped = [rules?.invalid ?? [], rules?.rejected ?? [], omissions.get(compiled) ?? []].flat();
  const foreign = (route.spec?.parentRefs ?? []).filter((each) => !parents.some(({ reference }) => reference === each));
  const ofParents = [
    ...outcomes.flatMap(({ messages }) => messages),
    ...foreign.map(({ name }) => `parent ${name} is no Gateway of Berth; add that Gateway, or correct spec.parentRefs`),
  ];
  const unserved = [
    ...dropped.map((fault) => `a rule is not served: ${fault}`),
    ...(rules?.unresolved ?? []).map(({ message }) => message),
  ];
  const ofRules = [...unserved, ...(rules?.warnings ?? [])];
  const failures = [...outcomes.flatMap((each) => each.failures), ...unserved];
  const entrances = parents.map(({ gateway }) => gateway.entrance.name);
  return outcomes.some(({ isServed }) => isServed)
    ? { entrances, errors: [], failures, warnings: [...ofParents, ...ofRules] }
    : { entrances, errors: ofParents, failures, warnings: ofRules };
}

/** The problems of each Entrance's own settings. Its routes repeat them. */
export function entranceFindings(view: Pick<View, 'of'>): ReadonlyMap<string, readonly string[]> {
  const pass = new StepPass(view);
  const all = view.of(resources.entrances).list();
  return new Map(all.map(({ metadata: { name } }) => [name, pass.result(entranceEffects, name).warnings]));
}

/** What a finding says is missing. `key` is `NAMESPACE/NAME`. */
export type MissingReference =
  | { readonly type: 'certificate' | 'users'; readonly key: string }
  | { readonly type: 'service'; readonly key: string; readonly port?: string }
  /** The compiler has looked for these in several namespaces. */
  | { readonly type: 'middleware' | 'authServer'; readonly name: string };

export function missingReference(finding: string): MissingReference | undefined {
  const [, service, port] = /Service (\S+\/[\w-]+)(?:,? does not exist| has no TCP port ([\w-]+))/.exec(finding) ?? [];
  if (service !== undefined) return { type: 'service', key: service, ...(port !== undefined && { port }) };
  const secret = /Secret (\S+\/[\w.-]+)(?:, which)? does not exist/.exec(finding)?.[1];
  if (secret !== undefined)
    return { type: /htpasswd|auth-secret/.test(finding) ? 'users' : 'certificate', key: secret };
  const middleware = /middleware (\S+) does not exist in the namespace/.exec(finding)?.[1];
  if (middleware !== undefined) return { type: 'middleware', name: middleware };
  const server = /names the Service (\S+), which does not exist in the namespace/.exec(finding)?.[1];
  return server === undefined ? undefined : { type: 'authServer', name: server };
}
