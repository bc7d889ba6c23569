import { serverEntries } from '@berth/api';
import { versionRefusal } from '@berth/api/basics';
import { type Clock, messageOf } from '@berth/world';
import type { PresentedCertificate } from '../authn/authentication.ts';
import type { FailureLimiter } from '../authn/failure-limiter.ts';
import type { IdentityCache } from '../authn/identity-cache.ts';
import { revokedKeyMessage } from '../authn/identity-records.ts';
import type { IdentityRegistrar, MachineKind } from '../authn/identity-registrar.ts';
import type { CertificateAuthority } from '../pki/certificate-authority.ts';
import { nameError } from '../pki/identity.ts';
import { publicKeyHash, publicKeyOfRequest } from '../pki/x509.ts';
import type { KeyRingFile } from '../secrets/key-ring.ts';
import type {
  ClusterSettings,
  JoinRequest,
  JoinResponse,
  Membership,
  RenewResponse,
  ServerAddresses,
  ServerEntry,
} from './join-messages.ts';
import { parseJoinToken } from './join-token.ts';
import type { JoinTokenStore, TokenRecord } from './join-token-store.ts';

/** Reasons of `metav1.Status`. */
type RejectionReason = 'BadRequest' | 'Unauthorized' | 'Forbidden' | 'AlreadyExists' | 'TooManyRequests';

export interface Rejection {
  readonly kind: 'rejected';
  readonly reason: RejectionReason;
  readonly message: string;
  readonly retryAfterSeconds?: number;
}

export type JoinOutcome = { readonly kind: 'joined'; readonly response: JoinResponse } | Rejection;
export type RenewOutcome = { readonly kind: 'renewed'; readonly response: RenewResponse } | Rejection;

/** What joining needs to know about the cluster. */
export interface ClusterDirectory {
  readonly clusterId: string;
  readonly settings: ClusterSettings;
  /** The names every server's certificate has besides its own addresses. */
  readonly commonServerNames: readonly string[];
  servers(): readonly (ServerEntry & { readonly peerAddress: string })[];
  /** Adds a joining server to the Raft group. Resolves to undefined with etcd. */
  addServer(name: string, addresses: ServerAddresses): Promise<Membership | undefined>;
  /** Whether the name is in use: its Node object exists, or a member of the cluster has it. */
  isPresent(kind: MachineKind, name: string): Promise<boolean>;
}

export interface JoinServiceOptions {
  readonly ca: CertificateAuthority;
  readonly tokens: JoinTokenStore;
  readonly identityCache: Pick<IdentityCache, 'formerOwnerOf'>;
  readonly registrar: IdentityRegistrar;
  readonly limiter: FailureLimiter;
  readonly cluster: ClusterDirectory;
  readonly clock: Clock;
  /** The encryption keys for Secrets, which joining servers receive. */
  secretKeys(): KeyRingFile;
  /** Default: 1. */
  clusterVersion?(): Promise<number>;
}

/** How long after its expiry a certificate may still be renewed, because a machine may have been offline. */
const renewalGraceMs: number = 90 * 24 * 3_600_000;

/** Issues certificates for join tokens and renews certificates. Methods reject with a `StoreError` without a quorum. */
export class JoinService {
  readonly #options: JoinServiceOptions;

  constructor(options: JoinServiceOptions) {
    this.#options = options;
  }

  async join(request: JoinRequest, remoteAddress: string): Promise<JoinOutcome> {
    const { limiter } = this.#options;
    const waitMs = limiter.waitMs(remoteAddress);
    if (waitMs > 0) {
      const retryAfterSeconds = Math.ceil(waitMs / 1000);
      const message = `too many failed joins from ${remoteAddress}: wait ${retryAfterSeconds} s`;
      return { kind: 'rejected', reason: 'TooManyRequests', message, retryAfterSeconds };
    }
    const outcome = await this.#join(request);
    if (outcome.kind === 'rejected' && outcome.reason === 'Unauthorized') limiter.fail(remoteAddress);
    return outcome;
  }

  async renew(presented: PresentedCertificate, certificateRequest: string): Promise<RenewOutcome> {
    const { ca, clock, registrar } = this.#options;
    const { identity } = presented;
    if (clock.wallMs() > presented.notAfterMs + renewalGraceMs)
      return rejected('Unauthorized', rejoinMessage(presented));
    if (identity.kind === 'server')
      return rejected('Forbidden', 'a server renews its certificate itself: it holds the key of the cluster CA');
    if (identity.kind === 'admin')
      return rejected(
        'Forbidden',
        'an administrator certificate cannot be renewed: another administrator must create a new kubeconfig with "berth admin add"',
      );
    if (identity.kind === 'user')
      return rejected(
        'Forbidden',
        'a user certificate cannot be renewed: an administrator must create a new kubeconfig with "berth user add"',
      );
    const key = await requestedKey(certificateRequest);
    if (typeof key !== 'string') return key;
    // A date in the future proves nothing about the order in which certificates were issued.
    const issuedMs = presented.issuedMs <= clock.wallMs() ? presented.issuedMs : undefined;
    const validity = await registrar.extend(identity, presented.keyHash, publicKeyHash(key), issuedMs);
    if (validity.kind === 'rejected') return rejected('Forbidden', validity.message);
    const certificate = await ca.issue(identity, key);
    return { kind: 'renewed', response: this.#renewResponse(certificate) };
  }

  async #join(request: JoinRequest): Promise<JoinOutcome> {
    const error = nameError(request.name);
    if (error !== undefined) return rejected('BadRequest', error);
    const token = parseJoinToken(request.token);
    if (token === undefined)
      return rejected('BadRequest', 'token: must look like "berth1.<role>.<id>.<secret>.<ca-hash>"');
    const verdict = await this.#options.tokens.verify(token);
    if (verdict.kind === 'rejected') return rejected('Unauthorized', verdict.message);
    const mismatch =
      roleMismatch(verdict.token, request) ??
      (request.server && versionRefusal(`server ${request.name}`, request.version)) ??
      (await this.#clusterVersionError(request));
    if (mismatch !== undefined) return rejected('Forbidden', mismatch);
    const key = await requestedKey(request.certificateRequest);
    if (typeof key !== 'string') return key;
    return await this.#admit(request, key);
  }

  async #clusterVersionError({ clusterVersionMax = 1, server }: JoinRequest): Promise<string | undefined> {
    const version = server === undefined ? 1 : ((await this.#options.clusterVersion?.()) ?? 1);
    if (version <= clusterVersionMax) return undefined;
    return `the cluster was created or finalized at cluster version ${version}, and this version of Berth supports at most ${clusterVersionMax}: install the version of the other servers ("berth version" shows it)`;
  }

  async #admit(request: JoinRequest, publicKeyPem: string): Promise<JoinOutcome> {
    const { ca, cluster, identityCache, registrar } = this.#options;
    const { name, server } = request;
    const kind: MachineKind = server === undefined ? 'node' : 'server';
    // A joining server receives only one CA key, so it could not take part in the rotation.
    if (kind === 'server' && ca.trusted !== ca.certificate)
      return {
        ...rejected('TooManyRequests', 'a CA rotation is in progress: a server can join after it has finished'),
        retryAfterSeconds: 30,
      };
    const keyHash = publicKeyHash(publicKeyPem);
    const former = identityCache.formerOwnerOf(keyHash);
    if (former !== undefined) return rejected('Forbidden', revokedKeyMessage(former));
    const claim = await registrar.claim(kind, name, keyHash, () => cluster.isPresent(kind, name));
    if (claim === 'taken') return rejected('AlreadyExists', nameTakenMessage(kind, name));
    const response: JoinResponse = {
      ...this.#renewResponse(await ca.issue({ kind, name }, publicKeyPem, this.#namesOf(request))),
      clusterId: cluster.clusterId,
      settings: cluster.settings,
      ...(server === undefined ? {} : { server: await this.#serverPart(name, server) }),
    };
    return { kind: 'joined', response };
  }

  #namesOf({ name, server }: JoinRequest): readonly string[] {
    if (server === undefined) return [];
    return serverNames(name, server.alternativeNames, this.#options.cluster.commonServerNames);
  }

  async #serverPart(name: string, addresses: ServerAddresses): Promise<NonNullable<JoinResponse['server']>> {
    const { ca, cluster } = this.#options;
    const peers = cluster.servers().map(({ name, peerAddress }) => ({ name, peerAddress }));
    const membership = await cluster.addServer(name, addresses);
    const secretKeys = this.#options.secretKeys();
    return { caKey: ca.privateKey, secretKeys, peers, ...(membership === undefined ? {} : { membership }) };
  }

  #renewResponse(certificate: string): RenewResponse {
    const { ca, cluster } = this.#options;
    const servers = serverEntries(cluster.servers());
    return { certificate, caCertificate: ca.trusted, servers };
  }
}

/** The subject alternative names of a server certificate, without duplicates. */
export function serverNames(name: string, own: readonly string[], common: readonly string[]): readonly string[] {
  return [...new Set([name, ...own, ...common])];
}

function roleMismatch(token: TokenRecord, request: JoinRequest): string | undefined {
  if (token.role === 'agent' && request.server !== undefined)
    return `join token ${token.id} is for agents only: create a token for a server with "berth token create --role server"`;
  if (token.role === 'server' && request.server === undefined)
    return `join token ${token.id} is for servers only: create a token for an agent with "berth token create --role agent"`;
  return undefined;
}

function nameTakenMessage(kind: MachineKind, name: string): string {
  return kind === 'node'
    ? `another machine has joined as node ${name}: choose another name, or remove the old one with "berth node remove ${name}"`
    : `another machine has joined as server ${name}: choose another name, or remove the old one with "berth member remove ${name}"`;
}

/** The message for a machine whose certificate expired too long ago. */
function rejoinMessage(presented: PresentedCertificate): string {
  const ended = new Date(presented.notAfterMs).toISOString();
  return `the certificate of ${presented.identity.name} expired at ${ended}, too long ago to be renewed: join again with a new token ("berth token create --role agent")`;
}

async function requestedKey(certificateRequest: string): Promise<string | Rejection> {
  try {
    return await publicKeyOfRequest(certificateRequest);
  } catch (error) {
    return rejected('BadRequest', `certificateRequest: ${messageOf(error)}`);
  }
}

function rejected(reason: RejectionReason, message: string): Rejection {
  return { kind: 'rejected', reason, message };
}
