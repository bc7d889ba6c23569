import { messageOf, onDemand, type World } from '@berth/world';
import type { JWTPayload, JWTVerifyGetKey, JWTVerifyOptions } from 'jose';
import type { Logger } from 'pino';
import { groups } from '../pki/identity.ts';
import type { ReviewToken, TokenVerdict } from './account-authentication.ts';
import { ProviderKeys } from './oidc-keys.ts';

const jose = onDemand<typeof import('jose')>(import.meta.url, 'jose');

/** The settings of an external OpenID Connect provider. */
export interface OidcSettings {
  /** The `https://…` URL in the `iss` claim. */
  readonly issuer: string;
  /** The required audience of its tokens. */
  readonly clientId: string;
  readonly usernameClaim: string;
  readonly usernamePrefix: string;
  /** Absent: its users have no groups. */
  readonly groupsClaim?: string;
  readonly groupsPrefix: string;
  /** Claims that a token must have, with their values. */
  readonly requiredClaims: Readonly<Record<string, string>>;
  /** A PEM bundle. If absent, the system's CAs are used. */
  readonly ca?: string;
}

export interface OidcOptions {
  readonly settings: OidcSettings;
  readonly world: Pick<World, 'clock'>;
  readonly log: Pick<Logger, 'warn'>;
}

/** Asymmetric algorithms only: with a shared secret, a verifier could also sign. */
const algorithms = ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512', 'ES256', 'ES384', 'ES512', 'EdDSA'];
/** The clock of the provider may be this far ahead, as in Kubernetes. It applies to `nbf` only. */
const clockSkewSeconds = 300;

/**
 * Authenticates OIDC ID tokens. The provider's keys are fetched on first use, and again when a token has an unknown
 * key.
 */
export function oidcAuthentication(options: OidcOptions): ReviewToken {
  const { settings, world } = options;
  const keys = new ProviderKeys(options);
  const reject = (why: string): TokenVerdict => ({
    kind: 'rejected',
    reason: `the token from ${settings.issuer} is not valid: ${why}`,
  });
  return async (token, audiences = []) => {
    if (issuerOf(token) !== settings.issuer || audiences.length > 0) return undefined;
    const nowMs = world.clock.wallMs();
    const rules = {
      algorithms,
      issuer: settings.issuer,
      audience: settings.clientId,
      requiredClaims: ['exp'],
      clockTolerance: clockSkewSeconds,
      currentDate: new Date(nowMs),
    };
    try {
      const known = await keys.known();
      let claims = known && (await signedClaims(token, known, rules));
      if (claims === undefined) {
        const fetched = await keys.fetch();
        if (fetched === undefined)
          return { kind: 'rejected', reason: `cannot fetch the signing keys of ${settings.issuer}: try again` };
        claims = await signedClaims(token, fetched, rules);
      }
      if (claims === undefined) return reject('it is not signed by any key of the provider');
      return (claims.exp ?? 0) * 1000 <= nowMs
        ? reject('"exp" claim timestamp check failed')
        : verdictOf(claims, settings);
    } catch (error) {
      return reject(messageOf(error));
    }
  };
}

/** Resolves to undefined if none of the keys signed the token. Throws if another check fails. */
async function signedClaims(
  token: string,
  keys: JWTVerifyGetKey,
  rules: JWTVerifyOptions,
): Promise<JWTPayload | undefined> {
  const { errors, jwtVerify } = jose();
  try {
    return (await jwtVerify(token, keys, rules)).payload;
  } catch (error) {
    if (error instanceof errors.JWKSNoMatchingKey || error instanceof errors.JWSSignatureVerificationFailed)
      return undefined;
    if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error;
    // A token need not name its key.
    for await (const key of error) {
      const claims = await signedClaims(token, () => key, rules);
      if (claims !== undefined) return claims;
    }
    return undefined;
  }
}

function issuerOf(token: string): string | undefined {
  try {
    return jose().decodeJwt(token).iss;
  } catch {
    return undefined;
  }
}

function verdictOf(claims: JWTPayload, settings: OidcSettings): TokenVerdict {
  const { clientId, groupsClaim, groupsPrefix, requiredClaims, usernameClaim, usernamePrefix } = settings;
  const reject = (reason: string): TokenVerdict => ({ kind: 'rejected', reason });
  for (const [name, value] of Object.entries(requiredClaims))
    if (claims[name] !== value) return reject(`the claim ${name} of this token must be ${JSON.stringify(value)}`);
  const name = claims[usernameClaim];
  if (typeof name !== 'string' || name === '') return reject(`this token has no claim ${usernameClaim}`);
  // Some providers send it as a string.
  const { email_verified: verified = true } = claims;
  if (usernameClaim === 'email' && verified !== true && verified !== 'true')
    return reject('the email of this token is not verified');
  const user = usernamePrefix + name;
  // An external provider must not assign the cluster's own `system:` names.
  if (isOwn(user)) return reject(`the user name ${JSON.stringify(user)} is reserved for the cluster`);
  const own = groupsClaim === undefined ? [] : [claims[groupsClaim] ?? []].flat();
  const named = own.filter((group) => typeof group === 'string').map((group) => groupsPrefix + group);
  const requester = { user, groups: [...named.filter((group) => !isOwn(group)), groups.authenticated] };
  return { kind: 'accepted', requester, audiences: [clientId] };
}

function isOwn(name: string): boolean {
  return name.startsWith('system:');
}
