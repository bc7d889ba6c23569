import type { ApiObject } from '../kind/api-object.ts';
import * as resources from '../resources.ts';
import { stackServiceOf } from '../stack/stack-names.ts';
import { recordedState } from '../text/recorded-state.ts';
import { parseTime } from '../text/time.ts';
import { type HealthProblem, healthProblem, type ListObjects } from './health-problem.ts';

/** On an Ingress: its `ExpiringCertificate` that expires first, as JSON. */
export const expiringCertificateAnnotation = 'berth.dev/expiring-certificate';

/** A certificate that is served, that expires soon, and that neither ACME nor cert-manager renews. */
export interface ExpiringCertificate {
  /** `Secret NAMESPACE/NAME`, or a description that does not reveal the names of another namespace. */
  readonly title: string;
  /** RFC 3339. */
  readonly notAfter: string;
  /** `shared`: its Secret is in another namespace. `stack`: a deploy wrote it. `acme`: Berth issued it. */
  readonly origin: 'shared' | 'stack' | 'acme' | 'user';
}

/** As for a certificate whose automatic renewal fails. */
const criticalMs = 3 * 86_400_000;

const remedies: Readonly<Record<ExpiringCertificate['origin'], string>> = {
  shared: 'Ask the owner of that Secret, or an administrator, to store a renewed certificate in it.',
  acme: 'An administrator can turn automatic HTTPS on again with "berth network acme", and the route must request it. Or store a certificate of your own in the Secret.',
  stack: 'Renew the certificate, and deploy its stack with the new files.',
  user: 'Renew the certificate, and store it with its key in tls.crt and tls.key of the Secret.',
};

export function expiryMessage({ notAfter, title }: ExpiringCertificate, nowMs: number): string {
  const hasExpired = (parseTime(notAfter) ?? 0) <= nowMs;
  return `${title} has a certificate that ${hasExpired ? 'expired' : 'expires'} at ${notAfter}, and Berth does not renew it`;
}

export function certificateProblems(list: ListObjects, nowMs: number): readonly HealthProblem[] {
  return list(resources.ingresses).flatMap((ingress) => {
    const { annotations, name, namespace = '' } = ingress.metadata;
    const certificate = recordedState<ExpiringCertificate>(
      annotations?.[expiringCertificateAnnotation],
      ({ notAfter, origin, title }) =>
        typeof title === 'string' && parseTime(notAfter) !== undefined && Object.hasOwn(remedies, origin),
    );
    if (certificate === undefined) return [];
    const subject = { kind: 'Ingress', namespace, name };
    const problem = healthProblem('CertificateExpiring', subject, expiryMessage(certificate, nowMs));
    const isUrgent = (parseTime(certificate.notAfter) ?? 0) - nowMs < criticalMs;
    return { ...problem, severity: isUrgent ? 'Critical' : 'Warning', action: remedyFor(certificate, ingress) };
  });
}

function remedyFor({ origin }: ExpiringCertificate, { metadata: { labels, namespace } }: ApiObject): string {
  const { stack } = stackServiceOf(labels) ?? {};
  if (stack === undefined || origin === 'shared' || origin === 'user') return remedies[origin];
  const command = (words: string, rest = ''): string =>
    `"berth stack ${words}${namespace === stack ? '' : ` -n ${namespace}`}${rest}"`;
  const deploy = command(`deploy ${stack}`);
  return origin === 'acme'
    ? `An administrator can turn automatic HTTPS on again with "berth network acme". Or set \`certificate\` in \`x-berth-host\`, and run ${deploy}.`
    : `Renew the certificate, replace the files that \`certificate\` in \`x-berth-host\` names, and run ${deploy}. If they are stored variables, first run ${command(`env set ${stack} NAME`, ' < FILE')}.`;
}
