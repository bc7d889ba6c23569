import { deepEqual, formatTime, type HostPattern, resources } from '@berth/api';
import { everyHost, ingressWildcardOf, isWildcard } from '../inputs/host-patterns.ts';
import { type KeyPair, keyPairIn } from '../inputs/key-pair.ts';
import { type RouteView, servedSecret } from '../inputs/route-inputs.ts';
import { expiryNoticeMs } from './certificate-expiry.ts';

/** The longest wait for a date, which matters when the clock jumps. */
const recheckMsMax = 3_600_000;

/** A wildcard host needs only one name below it, because the hosts that clients ask for are unknown. */
function covers({ names }: KeyPair, host: HostPattern): boolean {
  if (host === everyHost || names.has(host)) return true;
  if (isWildcard(host)) return names.values().some((name) => name.endsWith(host.slice(1)));
  return names.has(ingressWildcardOf(host) ?? host);
}

/** Why a client that verifies the certificate rejects it. The text follows the name of the Secret. */
function rejectionOf(pair: KeyPair | string, hosts: readonly HostPattern[], nowMs: number): string | undefined {
  if (typeof pair === 'string') return pair;
  const { defect, notAfterMs, notBeforeMs } = pair;
  if (nowMs >= notAfterMs) return `has a certificate that expired at ${formatTime(notAfterMs)}; renew it`;
  if (nowMs < notBeforeMs) return `has a certificate that is not valid before ${formatTime(notBeforeMs)}`;
  if (defect !== undefined) return `has a certificate that ${defect}`;
  const host = hosts.find((each) => !covers(pair, each));
  return host && `has a certificate that is not valid for ${host}; get one with that subject alternative name`;
}

/** Why the new content of a Secret does not replace the certificate that is served for these hosts. */
export function reasonToKeep(
  served: KeyPair,
  next: KeyPair | string,
  hosts: readonly HostPattern[],
  nowMs: number,
): string | undefined {
  if (typeof next === 'object' && deepEqual(served.entry, next.entry)) return undefined;
  if (typeof next === 'string') return next;
  const working = hosts.filter((host) => covers(served, host));
  if (rejectionOf(served, [], nowMs) !== undefined || (hosts.length > 0 && working.length === 0)) return undefined;
  const addsHost = hosts.some((host) => covers(next, host) && !covers(served, host));
  return rejectionOf(next, addsHost ? [] : working, nowMs);
}

/** The served certificate of a Secret, and its present content. */
function pairsOf(view: RouteView, secretKey: string): readonly (KeyPair | string)[] {
  const secrets = [servedSecret(view, secretKey), view.of(resources.secrets).get(secretKey)];
  return secrets.map((secret) => (secret === undefined ? 'does not exist' : keyPairIn(view, secret)));
}

/**
 * What is wrong with a Secret's certificate for these hosts: why its new content is `held` back, and why the served one
 * is `rejected` by clients. Each text follows the name of the Secret.
 */
export function certificateProblems(
  view: RouteView,
  secretKey: string,
  hosts: readonly HostPattern[],
  nowMs: number,
): { readonly held: string | undefined; readonly rejected: string | undefined } {
  const [served = '', present = ''] = pairsOf(view, secretKey);
  const kept = typeof served === 'string' ? undefined : reasonToKeep(served, present, hosts, nowMs);
  return {
    held: kept && `${kept}; its previous certificate stays in use`,
    rejected: rejectionOf(served, hosts, nowMs),
  };
}

/** When to judge the certificates of these Secrets again. Empty if all their dates have passed. */
export function dateRecheck(
  view: RouteView,
  secretKeys: readonly string[],
  nowMs: number,
): { requeueAfterMs?: number } {
  const waitsMs = secretKeys
    .flatMap((key) => pairsOf(view, key))
    .flatMap((pair) =>
      typeof pair === 'string' ? [] : [pair.notBeforeMs, pair.notAfterMs - expiryNoticeMs, pair.notAfterMs],
    )
    .map((atMs) => atMs - nowMs)
    .filter((waitMs) => waitMs > 0);
  return waitsMs.length === 0 ? {} : { requeueAfterMs: waitsMs.reduce((a, b) => Math.min(a, b), recheckMsMax) };
}
