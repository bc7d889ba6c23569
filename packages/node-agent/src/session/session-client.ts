import { once } from 'node:events';
import { backoffDelay, nextBackoffDelay } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import { jitteredDelayMs, messageOf } from '@berth/world';
import { type CallOptions, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { ConnectionLog } from './connection-log.ts';
import { ServerRotation } from './server-rotation.ts';
import { type AgentPayload, noWelcome, type ServerPayload, ServerSession, type SessionEnd } from './server-session.ts';
import type { SessionClientOptions, SessionHandlers } from './session-ports.ts';

/** The backoff after every known server has failed once. */
const pauseMsMin = 50;
const pauseMsMax = 2000;
/** With its jitter, it spreads the connections of the many agents that lose a server at once. */
const largeClusterPauseMs = 400;
/** The delay after a server has rejected this node. */
const rejectedPauseMs = 5000;
/** The timeout for unary calls. */
const requestTimeoutMs = 5000;
/** Repeated sessions that are shorter than this, or end before `synced`, count as failures. */
const shortMs = 2000;

/**
 * A host that is down does not even refuse the connection. The first timeout is short, so that the other servers are
 * tried soon. It grows in later rounds, because the host may just be busy or far away.
 */
const connectMsMin = 1000;
const connectMsMax = 8000;
/**
 * A server that connects but sends no welcome is busy, and each further handshake would make it busier. So the timeouts
 * double each time, up to this factor.
 */
const busyFactorMax = 8;

/** A silenced agent first asks for a session after this time, by which all servers know the fault. */
const silenceMsMin = 1000;

/**
 * With an impaired server, the command line's servers are tried only after this many rounds. Elections finish sooner.
 */
const impairedRoundsMax = 5;

/** The session that the agent uses. */
interface CurrentSession {
  readonly session: ServerSession;
  readonly sinceMs: number;
  isSynced?: true;
  /** The server can revoke `impaired`, but not `leaving`. In both states the agent looks for another server. */
  state: 'healthy' | 'impaired' | 'leaving';
}

const noServer: SessionEnd = { kind: 'lost', reason: 'no other server is known' };

/**
 * Maintains a session with one of the servers. If it breaks, the next server is tried at once. Exponential backoff with
 * jitter applies only after all have failed. A server that is shutting down or impaired is left only after another has
 * sent `welcome`.
 */
export class SessionClient implements AsyncDisposable {
  readonly #options: SessionClientOptions;
  readonly #stop = new AbortController();
  #running: Promise<void> = Promise.resolve();
  readonly #rotation: ServerRotation;
  #current: CurrentSession | undefined;
  /** The latest session that is still waiting for `welcome`. */
  #opening: ServerSession | undefined;
  /** Set while the node must notice a lost session as early in a large cluster as in a small one. */
  needsShortTimeout = false;
  /** Aborted, and replaced, whenever the current session or its state changes. */
  #change = new AbortController();
  /** Set when a session ends: the least time to wait before the next attempt. */
  #backoffMs = 0;
  #failedSessions = 0;
  /** Of the last session. */
  #intervalFactor = 1;
  #busyFactor = 1;
  #isRemoved = false;
  #wasWelcomed = false;
  #rejection: string | undefined;
  readonly #connectionLog: ConnectionLog;
  #startedMs = 0;
  /** The id of the drill's fault that silences this agent. */
  #silencedBy: string | undefined;

  constructor(options: SessionClientOptions) {
    this.#options = options;
    const { servers, world } = options;
    this.#connectionLog = new ConnectionLog(options.log, world.clock);
    const start = world.random.integer(Math.max(1, servers.list.current.length));
    // In a large cluster, the agents of a lost server must not all move to the same one.
    const skipped = (otherCount: number): number =>
      (this.#current?.session.intervalFactor ?? this.#intervalFactor) > 1 ? world.random.integer(otherCount) : 0;
    this.#rotation = new ServerRotation(() => servers.list, start, skipped);
  }

  /** Starts connecting. Call it once. Until a session is open, requests reject and reports stay queued. */
  start(handlers: SessionHandlers): void {
    this.#startedMs = this.#options.world.clock.monotonicMs();
    this.#running = this.#run(handlers);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    this.#current?.session.close();
    this.#opening?.close();
    this.#changed();
    await this.#running;
  }

  get connected(): boolean {
    return this.#current !== undefined;
  }

  /** The gateway address of the session's server, unless that server has no contact to the leader. */
  get healthyAddress(): string | undefined {
    return this.#current?.state === 'healthy' ? this.#current.session.address : undefined;
  }

  /** Why the servers have rejected this process as a duplicate; undefined when they have not. */
  get rejection(): string | undefined {
    return this.#rejection;
  }

  /** Address of the server that holds our session. */
  get server(): string | undefined {
    return this.#current?.session.address;
  }

  /** Ends the session for a drill. Servers reject a new one until the drill or this agent ends the silence. */
  silence(faultId: string, isSilent: boolean): void {
    if (isSilent) {
      this.#silencedBy = faultId;
      this.#backoffMs = silenceMsMin;
      this.#current?.session.close();
    } else if (this.#silencedBy === faultId) {
      this.#silencedBy = undefined;
      this.#changed();
    }
  }

  /** Sends queued reports until the connection applies backpressure. */
  flush(): void {
    const session = this.#current?.session;
    while (session?.writable === true && session === this.#current?.session) {
      const payload: AgentPayload | undefined = this.#options.reports.next();
      if (payload === undefined) return;
      session.send(payload);
    }
  }

  /** Requests a service account token for a pod's volume from the current server. Rejects with a readable message. */
  async issueToken(request: agentV1.PodTokenRequest): Promise<string> {
    const response = await this.#ask<agentV1.PodToken>((client, options, done) =>
      client.issuePodToken(request, new Metadata(), options, done),
    );
    return response.token;
  }

  /** Has the current server request a pod certificate from a signer. Resolves to the name of the request. */
  async requestCertificate(proof: agentV1.PodKeyProof): Promise<string> {
    const response = await this.#ask<agentV1.RequestedPodCertificate>((client, options, done) =>
      client.requestPodCertificate(proof, new Metadata(), options, done),
    );
    return response.name;
  }

  /** Signs a certificate request for the kubelet port; both are PEM. */
  async issueServingCertificate(request: string): Promise<string> {
    const response = await this.#ask<agentV1.ServingCertificate>((client, options, done) =>
      client.issueServingCertificate({ request }, new Metadata(), options, done),
    );
    return response.certificate;
  }

  reviewKubeletRequest(request: agentV1.KubeletRequest): Promise<agentV1.KubeletRequestReview> {
    return this.#ask((client, options, done) => client.reviewKubeletRequest(request, new Metadata(), options, done));
  }

  #ask<Response>(
    call: (
      client: agentV1.AgentGatewayClient,
      options: Partial<CallOptions>,
      done: (error: ServiceError | null, response: Response) => void,
    ) => void,
  ): Promise<Response> {
    const { promise, resolve, reject } = Promise.withResolvers<Response>();
    const deadline = this.#options.world.clock.wallMs() + requestTimeoutMs;
    if (this.#current === undefined) reject(new Error('no server can be reached'));
    else
      call(this.#current.session.client, { deadline }, (error, response) => {
        if (error === null) resolve(response);
        else if (error.code === status.UNIMPLEMENTED)
          reject(new Error("the server's version does not support this request"));
        else reject(new Error(error.details, { cause: error }));
      });
    return promise;
  }

  async #run(handlers: SessionHandlers): Promise<void> {
    let pauseMs = pauseMsMin;
    while (!this.#stop.signal.aborted) {
      if (this.#current?.state === 'healthy') {
        this.#rotation.succeeded(this.#current.session.address);
        pauseMs = pauseMsMin;
        await once(this.#change.signal, 'abort');
      } else if (this.#backoffMs > 0) {
        const backoffMs = this.#backoffMs;
        this.#backoffMs = 0;
        await this.#pause(backoffMs);
      } else if (await this.#attempt(handlers)) {
        await this.#pause(Math.max(pauseMs, this.#impairedPauseMs));
        pauseMs = nextBackoffDelay(pauseMs, pauseMsMax);
      }
    }
  }

  /** All agents of an impaired server look for another at once, and their handshakes must not overload the leader. */
  get #impairedPauseMs(): number {
    const factor = this.#current?.state === 'impaired' ? this.#current.session.intervalFactor : 1;
    return factor === 1 ? 0 : largeClusterPauseMs * (this.needsShortTimeout ? 1 : factor);
  }

  /** Ends early when the current session changes. */
  async #pause(leastMs: number): Promise<void> {
    if (this.#stop.signal.aborted) return;
    const { random, timers } = this.#options.world;
    await timers.sleep(jitteredDelayMs(random, leastMs), this.#change.signal).catch(() => undefined);
  }

  /** Tries to open a session with the next server. Resolves to true if every server has now failed. */
  async #attempt(handlers: SessionHandlers): Promise<boolean> {
    const { log } = this.#options;
    const impaired = this.#current?.state === 'impaired' ? this.#current.session : undefined;
    const address = this.#rotation.next(impaired?.address);
    const end = address === undefined ? noServer : await this.#open(address, impaired !== undefined, handlers);
    if (end === undefined || this.#stop.signal.aborted || this.#current?.state === 'healthy') return false;
    log.debug({ server: address, reason: end.reason }, 'no session with this server');
    if (end.reason === noWelcome) this.#busyFactor = Math.min(2 * this.#busyFactor, busyFactorMax);
    if (end.kind === 'rejected') log.error({ server: address, reason: end.reason }, 'the server rejected this node');
    if (end.kind === 'removed') this.#removed(end.reason, handlers);
    if (end.kind === 'duplicate') this.#rejected(end.reason, handlers);
    if (address !== undefined && end.kind === 'lost') {
      this.#connectionLog.failed(address, end.reason, { isAboutEpoch: end.isRefused ?? end.laterEpoch !== undefined });
      this.#options.onFailure?.(address);
    }
    if (end.kind !== 'lost') this.#backoffMs = rejectedPauseMs;
    if (!this.#rotation.roundEnded) return false;
    if (impaired === undefined || this.#rotation.rounds > impairedRoundsMax) handlers.onUnreachable();
    return end.kind === 'lost';
  }

  /** Resolves to undefined once the server has sent `welcome`, or to the reason for the failure. */
  async #open(address: string, hasSession: boolean, handlers: SessionHandlers): Promise<SessionEnd | undefined> {
    const { epoch, identity, rpc, world } = this.#options;
    const session = new ServerSession({
      address,
      identity: identity(),
      epoch,
      hello: {
        ...handlers.hello(),
        hasSession,
        ...(this.#silencedBy === undefined ? {} : { silencedBy: this.#silencedBy }),
        processAgeMs: Math.round(world.clock.monotonicMs() - this.#startedMs),
        wasWelcomed: this.#wasWelcomed,
        isDuplicate: this.#rejection !== undefined,
      },
      connectMs: backoffDelay(this.#rotation.rounds - 1, connectMsMin, connectMsMax),
      // A long wait for a server that is down would outlast the lease of a volume fence.
      timeoutFactor: this.needsShortTimeout ? 1 : Math.max(this.#intervalFactor, this.#busyFactor),
      rpc,
      world,
      onWelcome: (welcome, from) => this.#begin(welcome, from, handlers),
      onMessage: (payload, from) => {
        // Ignore messages from the previous server once a new session is established.
        if (from === this.#current?.session) this.#take(payload, this.#current, handlers);
      },
      onDrain: () => this.flush(),
      needsShortTimeout: () => this.needsShortTimeout,
    });
    this.#opening = session;
    const end = await session.welcome.then(
      () => undefined,
      () => session.ended,
    );
    if (end?.kind !== 'lost' || end.laterEpoch === undefined) return end;
    try {
      await epoch.enter(end.laterEpoch);
    } catch (error) {
      return { kind: 'lost', reason: messageOf(error) };
    }
    this.#options.log.info({ address, revision: epoch.current.revision }, 'the cluster was recovered or restored');
    return this.#stop.signal.aborted ? end : await this.#open(address, false, handlers);
  }

  #rejected(reason: string, handlers: SessionHandlers): void {
    if (this.#rejection !== undefined) return;
    this.#rejection = reason;
    this.#options.log.error({}, reason);
    handlers.onDuplicate?.();
  }

  #removed(reason: string, handlers: SessionHandlers): void {
    if (this.#isRemoved) return;
    this.#isRemoved = true;
    this.#options.log.error({}, reason);
    handlers.onRemoved(reason);
  }

  #begin(welcome: agentV1.Welcome, session: ServerSession, handlers: SessionHandlers): void {
    // A server of an earlier version does not know that this process was rejected.
    if (this.#rejection !== undefined) {
      this.#backoffMs = rejectedPauseMs;
      session.close();
      return;
    }
    const { log, reports, world } = this.#options;
    this.#isRemoved = false;
    this.#silencedBy = undefined;
    this.#wasWelcomed = true;
    this.#busyFactor = 1;
    this.#connectionLog.reset();
    this.#opening = undefined;
    this.#current?.session.close();
    const current: CurrentSession = { session, sinceMs: world.clock.monotonicMs(), state: 'healthy' };
    this.#current = current;
    void session.ended.then((end) => this.#ended(current, end, handlers));
    this.#rotation.succeeded();
    log.info({ server: welcome.serverName, address: session.address }, 'session opened');
    handlers.onWelcome(welcome);
    reports.restart();
  }

  #take(payload: ServerPayload, current: CurrentSession, handlers: SessionHandlers): void {
    const { log, servers } = this.#options;
    const { address } = current.session;
    if (payload.$case === 'servers') {
      servers.learn(payload.value.servers);
      if (payload.value.authorities !== '') handlers.onCaBundle(payload.value.authorities);
    } else if (payload.$case === 'goodbye') {
      log.info({ address, reason: payload.value.reason }, 'the server is closing the session');
      current.state = 'leaving';
      this.#changed();
    } else if (payload.$case === 'impairment') {
      this.#impaired(current, payload.value.reason);
      handlers.onImpairment?.();
    } else handlers.onMessage(payload, current.session);
    if (payload.$case !== 'synced' || current.isSynced) return;
    current.isSynced = true;
    this.#options.reports.repeatPods();
  }

  /** An empty `reason` means that the server has recovered. */
  #impaired(current: CurrentSession, reason: string): void {
    if (current.state === 'leaving') return;
    const { log } = this.#options;
    const { address } = current.session;
    if (reason === '') {
      log.info({ address }, 'the server has recovered');
      this.#opening?.close();
    } else log.warn({ address, reason }, 'the server is impaired: looking for another one');
    current.state = reason === '' ? 'healthy' : 'impaired';
    this.#backoffMs = this.#impairedPauseMs;
    this.#changed();
  }

  #ended(current: CurrentSession, { kind, reason }: SessionEnd, handlers: SessionHandlers): void {
    if (this.#current !== current) return;
    this.#current = undefined;
    if (this.#stop.signal.aborted) return;
    const { log, world } = this.#options;
    if (current.state !== 'leaving') log.warn({ address: current.session.address, reason }, 'session ended');
    const hasFailed = !current.isSynced || world.clock.monotonicMs() - current.sinceMs < shortMs;
    this.#failedSessions = hasFailed ? this.#failedSessions + 1 : 0;
    this.#intervalFactor = current.session.intervalFactor;
    if (this.#intervalFactor > 1) this.#backoffMs = Math.max(this.#backoffMs, largeClusterPauseMs);
    if (this.#failedSessions > 1)
      this.#backoffMs = Math.max(
        this.#backoffMs,
        backoffDelay(this.#failedSessions - 2, pauseMsMin, pauseMsMax * this.#intervalFactor),
      );
    if (kind === 'removed') this.#removed(reason, handlers);
    if (kind === 'duplicate') this.#rejected(reason, handlers);
    if (kind !== 'lost') this.#backoffMs = rejectedPauseMs;
    this.#changed();
  }

  #changed(): void {
    this.#change.abort();
    this.#change = new AbortController();
  }
}
