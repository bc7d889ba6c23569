import type { RouteAffinity, RouteFilter } from '@berth/api';
import type { AnnotationReader } from '../annotations/annotation-reader.ts';

/** The status and the burst are those of ingress-nginx. */
export function limitsOf(read: AnnotationReader): readonly RouteFilter[] {
  const [requestsMax, perSecond, perMinute] = ['connections', 'rps', 'rpm'].map((name) => read.count(`limit-${name}`));
  if (!requestsMax && !perSecond && !perMinute) return [];
  const multiplier = read.count('limit-burst-multiplier') || 5;
  const earlierName = read.ranges('limit-whitelist');
  const exempt = read.ranges('limit-allowlist') ?? earlierName;
  const common = { status: 503, ...(exempt && { exempt }) };
  const rate = (requests: number | undefined, periodMs: number): RouteFilter[] =>
    requests
      ? [{ type: 'rateLimit', requests, periodMs, burst: Math.min(requests * multiplier + 1, 1_000_000), ...common }]
      : [];
  return [
    ...rate(perSecond, 1_000),
    ...rate(perMinute, 60_000),
    ...(requestsMax ? [{ type: 'concurrencyLimit', requestsMax, ...common } as const] : []),
  ];
}

export function affinityOf(read: AnnotationReader): RouteAffinity | undefined {
  const key = read.template('upstream-hash-by', 'text', /^[ -~]{1,256}$/);
  if (read.matching('affinity', '"cookie"', /^cookie$/) === undefined)
    return key === undefined ? undefined : { type: 'hash', key };
  const path = read.matching('session-cookie-path', 'a path', /^\/[\w/.~%-]{0,255}$/);
  const domain = read.matching('session-cookie-domain', 'a domain', /^[\w.-]{1,253}$/);
  const expires = read.seconds('session-cookie-expires');
  const maxAgeSeconds = read.seconds('session-cookie-max-age') ?? expires;
  const sameSite = read.value('session-cookie-samesite', 'None, Lax or Strict', (text) =>
    (['None', 'Lax', 'Strict'] as const).find((each) => each.toLowerCase() === text.toLowerCase()),
  );
  return {
    type: 'cookie',
    name: read.matching('session-cookie-name', 'a cookie name', /^[\w.-]{1,100}$/) ?? 'INGRESSCOOKIE',
    httpOnly: true,
    // Browsers reject `SameSite=None` without `Secure`.
    secure: read.flag('session-cookie-secure') === true || sameSite === 'None',
    ...(path && { path }),
    ...(domain && { domain }),
    ...(sameSite && { sameSite }),
    ...(maxAgeSeconds !== undefined && { maxAgeSeconds }),
  };
}
