import { given, type Ingress, resources, type Stored, sameValue } from '@berth/api';
import { expiringCertificateAnnotation } from '@berth/api/health';
import { acmeObjectNames, acmeSettingsOf, type IngressState, ingressStatusAnnotation } from '@berth/api/ingress';
import type { EventDraft, Write } from '../../controller.ts';
import { requestsCertificates } from '../certificates/secret-issuers.ts';
import { everyHost, isWildcard } from '../inputs/host-patterns.ts';
import { namespaceOf, type RouteView, systemConfigMap } from '../inputs/route-inputs.ts';
import type { IngressReport } from '../table/namespace-results.ts';
import type { Compilation } from '../table/route-compiler.ts';
import type { StatusContext } from './gateway-status.ts';
import { ingressNeeds } from './route-needs.ts';

const problemsMax = 10;
const issuersAnnotation = 'berth.dev/certificate-issuers';
/** The annotation leaves out further Secrets. */
const issuersMax = 100;

/** Those of the compiler's findings because of which requests fail. */
export function failuresOf(
  { compilation, view }: Pick<StatusContext, 'compilation'> & { readonly view: RouteView },
  report: IngressReport,
): readonly string[] {
  const { certificates, ingress, source, usable, warnings } = report;
  const uncertified = usable.filter(({ host, isRouted }) => !certificates.has(host) && (isRouted || !isWildcard(host)));
  const lost = [...new Set(source.parts).difference(new Set(usable))].filter(
    (part) => part.isRouted || part.requests.length > 0,
  );
  const hosts = new Set([...lost, ...uncertified].map(({ host }) => host));
  // Stacks request a certificate for every host, and are served by HTTP while automatic HTTPS is off.
  const isOptional =
    requestsCertificates(view, ingress) && !acmeSettingsOf(systemConfigMap(view, acmeObjectNames.settings));
  return [
    ...source.faults,
    ...source.unresolved,
    ...warnings.filter((text) =>
      hosts.has(text.startsWith('the rule for all hosts') ? everyHost : (/^host (\S+) /.exec(text)?.[1] ?? '')),
    ),
    ...usable.flatMap(
      (part) => (part.requests.length > 0 && compilation.owners.refusal(source.namespace, part.host)) || [],
    ),
    ...usable.flatMap(
      ({ host, isRouted }) => (isRouted && compilation.owners.dnsRefusal(source.namespace, host)) || [],
    ),
    ...uncertified.flatMap((part) => (isOptional && part.isUnissued ? [] : part.warnings)),
  ];
}

function awaitedCertificates({ certificates, requests }: IngressReport): readonly string[] {
  return requests
    .flatMap((request) => request.hosts)
    .filter((host) => !certificates.has(host))
    .map((host) => `host ${host} is waiting for its certificate from ACME`);
}

export function ingressWrites(context: StatusContext, report: IngressReport): readonly Write[] {
  const { errors, ingress, warnings } = report;
  const needs = ingressNeeds(report);
  const reach = context.reachOf(needs.gateway);
  const found = context.problems.of(needs, reach);
  const failures = [
    ...found.filter(({ isUncertain }) => !isUncertain).map(({ message }) => message),
    ...failuresOf(context, report),
    ...awaitedCertificates(report),
  ];
  const served = failures.length > 0 ? 'ServedWithErrors' : 'Served';
  const state: IngressState = errors.length > 0 ? 'NotServed' : reach.addresses.length === 0 ? 'Pending' : served;
  const all = new Set([...errors, ...failures, ...found.map(({ message }) => message), ...warnings]);
  const problems = [...all].slice(0, problemsMax).map((problem) => problem.replaceAll('\n', ' '));
  const text = [state, ...problems].join('\n');
  const ips = state === served ? reach.addresses : [];
  const isSameText = ingress.metadata.annotations?.[ingressStatusAnnotation] === text;
  const ipsBefore = ingress.status?.loadBalancer?.ingress?.map(({ ip }) => ip);
  const expiring = context.problems.expiring(needs);
  const certificates = {
    [issuersAnnotation]: issuersOf(report),
    [expiringCertificateAnnotation]: expiring && JSON.stringify(expiring),
  };
  const { annotations } = ingress.metadata;
  const recorded = [annotations?.[issuersAnnotation], annotations?.[expiringCertificateAnnotation]];
  const isRecorded = Object.values(certificates).every((value, at) => value === recorded[at]);
  if (isSameText && sameValue(ips, ipsBefore) && isRecorded) return [];
  const write = statusWrite(ingress, given({ [ingressStatusAnnotation]: text, ...certificates }), ips);
  if (isSameText || text === 'Pending') return [write];
  const event: EventDraft =
    problems.length === 0
      ? { about: ingress, type: 'Normal', reason: state, message: 'The built-in ingress serves all rules' }
      : {
          about: ingress,
          type: 'Warning',
          reason: state === served ? 'PartlyServed' : state,
          message: problems.join('; '),
        };
  return [{ ...write, event }];
}

function issuersOf({ requests, usable }: IngressReport): string | undefined {
  const lines = new Set([
    ...requests.map(({ secretName }) => `${secretName}=ACME`),
    ...usable.flatMap(({ managedSecrets }) => managedSecrets.map((name) => `${name}=cert-manager`)),
  ]);
  return [...lines].slice(0, issuersMax).join() || undefined;
}

/** Clears the status of the Ingresses that now belong to another controller, in one namespace or in all. */
export function releaseWrites(
  view: RouteView,
  { namespaces }: Compilation,
  namespace: string | undefined,
): readonly Write[] {
  return [...Map.groupBy(view.of(resources.ingresses).list(namespace), namespaceOf)].flatMap(([name, ingresses]) => {
    const own = new Set(namespaces.get(name)?.reports.map(({ ingress }) => ingress));
    return ingresses
      .filter((ingress) => !own.has(ingress) && ingress.metadata.annotations?.[ingressStatusAnnotation] !== undefined)
      .map((ingress) => statusWrite(ingress, {}, []));
  });
}

function statusWrite(
  ingress: Stored<Ingress>,
  own: Readonly<Record<string, string>>,
  ips: readonly string[],
): Write & { readonly kind: 'updateStatus' } {
  const {
    [ingressStatusAnnotation]: _text,
    [issuersAnnotation]: _issuers,
    [expiringCertificateAnnotation]: _expiring,
    ...others
  } = ingress.metadata.annotations ?? {};
  const annotations = { ...others, ...own };
  const loadBalancer = ips.length === 0 ? {} : { ingress: ips.map((ip) => ({ ip })) };
  const object: Stored<Ingress> = {
    ...ingress,
    metadata: { ...ingress.metadata, annotations },
    status: { loadBalancer },
  };
  return { kind: 'updateStatus', resource: resources.ingresses.resource, object, alsoAnnotations: true };
}
