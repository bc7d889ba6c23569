import { createHash } from 'node:crypto';
import { BoundedMap } from '@berth/api';
import { onDemand, type World } from '@berth/world';
import type { JWK, JWTPayload } from 'jose';
import type { Issuer } from '../pki/x509.ts';
import { type TokenKey, tokenKeyOf } from './token-keys.ts';

const jose = onDemand<typeof import('jose')>(import.meta.url, 'jose');

export interface NamedObject {
  readonly name: string;
  readonly uid: string;
}

/** The service account of a token and the object that it is bound to, in Kubernetes' claim format. */
export interface AccountClaims {
  readonly namespace: string;
  readonly serviceaccount: NamedObject;
  readonly pod?: NamedObject;
  readonly secret?: NamedObject;
  /** The pod's node, or the node that the token is bound to. */
  readonly node?: NamedObject;
}

export interface TokenOptions {
  readonly claims: AccountClaims;
  /** Empty: for the API server. */
  readonly audiences: readonly string[];
  /** Undefined for a token that is valid as long as its objects exist. */
  readonly lifeSeconds: number | undefined;
}

export interface IssuedToken {
  readonly token: string;
  readonly audiences: readonly string[];
  readonly expiresMs: number | undefined;
}

export interface VerifiedToken {
  readonly id: string;
  readonly claims: AccountClaims;
  readonly audiences: readonly string[];
}

export interface ServiceAccountTokensOptions {
  /** The trusted CAs with their keys. The first one signs. */
  authorities(): readonly Pick<Issuer, 'privateKey'>[];
  readonly clusterDomain: string;
  readonly world: Pick<World, 'clock' | 'random'>;
}

const algorithm = 'ES256';
/** Longer lifetimes are capped at this value. */
const lifeSecondsMax = 365 * 24 * 3600;
/** The cache size for verified tokens. Verifying a signature costs as much as a small request. */
const knownMax = 10_000;
const claimsKey = 'kubernetes.io';

interface Known extends VerifiedToken {
  readonly keyId: string;
  readonly notBeforeMs: number;
  readonly expiresMs: number;
}

/** Issues and verifies service account tokens. They are JSON Web Tokens that carry an identity, not permissions. */
export class ServiceAccountTokens {
  /** The `iss` claim, which is also the audience of tokens for the API server. */
  readonly issuer: string;
  readonly #options: ServiceAccountTokensOptions;
  readonly #keys = new BoundedMap<string, TokenKey>(4);
  readonly #known = new BoundedMap<string, Known>(knownMax);

  constructor(options: ServiceAccountTokensOptions) {
    this.#options = options;
    this.issuer = `https://kubernetes.default.svc.${options.clusterDomain}`;
  }

  async issue({ audiences, claims, lifeSeconds }: TokenOptions): Promise<IssuedToken> {
    const { clock, random } = this.#options.world;
    const [key] = this.#present();
    if (key === undefined) throw new Error('there is no CA to sign tokens');
    const nowSeconds = Math.floor(clock.wallMs() / 1000);
    const tokenAudiences = audiences.length === 0 ? [this.issuer] : audiences;
    const signing = new (jose().SignJWT)({ [claimsKey]: claims })
      .setProtectedHeader({ alg: algorithm, kid: key.id })
      .setIssuer(this.issuer)
      .setSubject(`system:serviceaccount:${claims.namespace}:${claims.serviceaccount.name}`)
      .setAudience([...tokenAudiences])
      .setIssuedAt(nowSeconds)
      .setNotBefore(nowSeconds)
      .setJti(random.uuid());
    if (lifeSeconds === undefined)
      return { token: await signing.sign(key.privateKey), audiences: tokenAudiences, expiresMs: undefined };
    const endsSeconds = nowSeconds + Math.min(lifeSeconds, lifeSecondsMax);
    const token = await signing.setExpirationTime(endsSeconds).sign(key.privateKey);
    return { token, audiences: tokenAudiences, expiresMs: endsSeconds * 1000 };
  }

  /**
   * Resolves to undefined for expired tokens and tokens that this cluster did not sign. It does not check that the
   * account exists.
   */
  async verify(token: string): Promise<VerifiedToken | undefined> {
    const hash = createHash('sha256').update(token).digest('base64');
    const known = this.#known.get(hash) ?? (await this.#read(token));
    if (known === undefined) return undefined;
    this.#known.set(hash, known);
    const nowMs = this.#options.world.clock.wallMs();
    const isSigned = this.#present().some(({ id }) => id === known.keyId);
    return isSigned && nowMs < known.expiresMs && nowMs >= known.notBeforeMs - clockDriftMs ? known : undefined;
  }

  /**
   * Whether a non-expiring token is signed with the current key. Other tokens become invalid when the CA rotation
   * finishes.
   */
  async isLasting(token: string): Promise<boolean> {
    if (token === '' || (await this.verify(token)) === undefined) return false;
    return jose().decodeProtectedHeader(token).kid === this.#present()[0]?.id;
  }

  /** The public keys for verifying tokens (RFC 7517). */
  publicKeys(): readonly JWK[] {
    return this.#present().map(({ id, publicKey }) => ({
      ...(publicKey.export({ format: 'jwk' }) as JWK),
      use: 'sig',
      alg: algorithm,
      kid: id,
    }));
  }

  async #read(token: string): Promise<Known | undefined> {
    try {
      const { kid: keyId = '' } = jose().decodeProtectedHeader(token);
      const key = this.#present().find(({ id }) => id === keyId);
      if (key === undefined) return undefined;
      const currentDate = new Date(this.#options.world.clock.wallMs());
      const { payload } = await jose().jwtVerify(token, key.publicKey, {
        algorithms: [algorithm],
        issuer: this.issuer,
        currentDate,
        clockTolerance: clockDriftMs / 1000,
      });
      return { ...readPayload(payload), keyId };
    } catch {
      return undefined;
    }
  }

  #present(): readonly TokenKey[] {
    return this.#options.authorities().map((ca) => {
      const known = this.#keys.get(ca.privateKey) ?? tokenKeyOf(ca);
      this.#keys.set(ca.privateKey, known);
      return known;
    });
  }
}

/** The tolerated clock skew between servers. */
const clockDriftMs = 60_000;

function readPayload({ aud = [], exp, jti = '', nbf = 0, ...payload }: JWTPayload): Omit<Known, 'keyId'> {
  return {
    id: jti,
    // Signed by this cluster, so it has the form that `issue` has given it.
    claims: payload[claimsKey] as AccountClaims,
    audiences: [aud].flat(),
    notBeforeMs: nbf * 1000,
    expiresMs: exp === undefined ? Number.POSITIVE_INFINITY : exp * 1000,
  };
}
