import { once } from 'node:events';
import type { agentV1 } from '@berth/wire';
import { spreadPauseMs, type World } from '@berth/world';
import { type CallOptions, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import type { NodeIdentity } from '../identity/node-identity.ts';
import type { Log } from '../logging/log.ts';
import type { ReportQueue } from './report-queue.ts';
import type { ServerBook } from './server-book.ts';
import { ServerRotation } from './server-rotation.ts';
import { type AgentWord, ServerSession, type ServerWord, type SessionEnd } from './server-session.ts';

/** After every known server was tried once in vain. */
const pauseMsMin = 50;
const pauseMsMax = 2000;
/** A server that refuses us is not asked again at once. */
const refusedPauseMs = 5000;
/** So long a server may take for an answer. */
const answerMs = 5000;
/** Sessions that break sooner count as failures from the second on: somebody may be taking our place again and again. */
const shortMs = 2000;

/**
 * A machine that is gone does not even say so. The others wait for their turn, hence little patience at first; more in later rounds, for
 * the machine may just be busy or far away.
 */
const connectMsMin = 1000;
const connectMsMax = 8000;

/** An agent whose server is impaired asks the servers of the command line only after so many rounds: elections are over sooner. */
const impairedRoundsMax = 5;

/** The session that the agent uses. */
interface CurrentSession {
  readonly session: ServerSession;
  readonly sinceMs: number;
  /** `impaired` can be taken back by the server, `leaving` cannot. In both the agent looks for another server. */
  state: 'healthy' | 'impaired' | 'leaving';
}

const noServer: SessionEnd = { kind: 'lost', reason: 'no other server is known' };

export interface SessionKeeperOptions {
  readonly identity: () => NodeIdentity;
  readonly servers: Pick<ServerBook, 'list' | 'learn'>;
  readonly hello: () => agentV1.Hello;
  readonly world: World;
  readonly log: Log;
  readonly reports: ReportQueue;
  /** A session begins: all that the server says from here to `synced` is everything. */
  readonly onWelcome: (welcome: agentV1.Welcome) => void;
  readonly onMessage: (word: ServerWord, session: ServerSession) => void;
  /** Every known server was asked in vain. */
  readonly onUnreachable: () => void;
  /** Whom to trust from now on, PEM; the first one signs the certificates of nodes. */
  readonly onAuthorities: (authorities: string) => void;
  /** This node was removed from the cluster: nothing of it may go on. Once, until a server takes it again. */
  readonly onRemoved: (reason: string) => void;
  /** An older agent has the identity of this node. Called once: this process never gets a session again. */
  readonly onDuplicate?: () => void;
}

/**
 * Keeps a session with one of the servers. When it breaks the next server is tried at once; only after all have failed in a row is there
 * a pause, which grows and has a random part. A server that says goodbye or is impaired is left after another has said welcome.
 */
export class SessionKeeper implements AsyncDisposable {
  readonly #options: SessionKeeperOptions;
  readonly #stop = new AbortController();
  readonly #running: Promise<void>;
  readonly #rotation: ServerRotation;
  #current: CurrentSession | undefined;
  /** The last session that was asked for and has not been welcomed. */
  #opening: ServerSession | undefined;
  /** Aborted, and replaced, whenever the current session or its state changes. */
  #change = new AbortController();
  /** Set when a session ends: the least time to wait before the next attempt. */
  #restMs = 0;
  #shortSessions = 0;
  #isRemoved = false;
  #wasWelcomed = false;
  #rejection: string | undefined;
  /** Addresses of servers whose certificate was reported as outside its dates. */
  readonly #outOfDate = new Set<string>();
  readonly #startedMs: number;

  constructor(options: SessionKeeperOptions) {
    this.#options = options;
    const { servers, world } = options;
    this.#startedMs = world.clock.monotonicMs();
    const start = world.random.integer(Math.max(1, servers.list.current.length));
    this.#rotation = new ServerRotation(() => servers.list, start);
    this.#running = this.#run();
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

  /** Why the servers have rejected this process as a duplicate; undefined when they have not. */
  get rejection(): string | undefined {
    return this.#rejection;
  }

  /** Address of the server that holds our session. */
  get server(): string | undefined {
    return this.#current?.session.address;
  }

  /** Tells what waits, as far as the connection takes it. */
  flush(): void {
    const session = this.#current?.session;
    while (session?.writable === true && session === this.#current?.session) {
      const word: AgentWord | undefined = this.#options.reports.next();
      if (word === undefined) return;
      session.send(word);
    }
  }

  /** A token for a volume of a pod, from the server that holds our session; rejects with a sentence. */
  async issueToken(request: agentV1.PodTokenRequest): Promise<string> {
    const answer = await this.#ask<agentV1.PodToken>((client, options, done) =>
      client.issuePodToken(request, new Metadata(), options, done),
    );
    return answer.token;
  }

  /** Makes that server ask a signer for the certificate of a pod; resolves to the name of the request. */
  async requestCertificate(proof: agentV1.PodKeyProof): Promise<string> {
    const answer = await this.#ask<agentV1.RequestedPodCertificate>((client, options, done) =>
      client.requestPodCertificate(proof, new Metadata(), options, done),
    );
    return answer.name;
  }

  /** Signs a certificate request for the kubelet port; both are PEM. */
  async issueServingCertificate(request: string): Promise<string> {
    const answer = await this.#ask<agentV1.ServingCertificate>((client, options, done) =>
      client.issueServingCertificate({ request }, new Metadata(), options, done),
    );
    return answer.certificate;
  }

  reviewKubeletRequest(request: agentV1.KubeletRequest): Promise<agentV1.KubeletRequestReview> {
    return this.#ask((client, options, done) => client.reviewKubeletRequest(request, new Metadata(), options, done));
  }

  #ask<Answer>(
    call: (
      client: agentV1.AgentGatewayClient,
      options: Partial<CallOptions>,
      done: (error: ServiceError | null, answer: Answer) => void,
    ) => void,
  ): Promise<Answer> {
    const { promise, resolve, reject } = Promise.withResolvers<Answer>();
    const deadline = this.#options.world.clock.wallMs() + answerMs;
    if (this.#current === undefined) reject(new Error('no server can be reached'));
    else
      call(this.#current.session.client, { deadline }, (error, answer) => {
        if (error === null) resolve(answer);
        else if (error.code === status.UNIMPLEMENTED) reject(new Error('the server is of a version that issues none'));
        else reject(new Error(error.details));
      });
    return promise;
  }

  async #run(): Promise<void> {
    let pauseMs = pauseMsMin;
    while (!this.#stop.signal.aborted) {
      if (this.#current?.state === 'healthy') {
        this.#rotation.succeeded(this.#current.session.address);
        pauseMs = pauseMsMin;
        await once(this.#change.signal, 'abort');
      } else if (this.#restMs > 0) {
        const restMs = this.#restMs;
        this.#restMs = 0;
        await this.#pause(restMs);
      } else if (await this.#attempt()) {
        await this.#pause(pauseMs);
        pauseMs = Math.min(pauseMs * 2, pauseMsMax);
      }
    }
  }

  /** Ends early when the current session changes. */
  async #pause(leastMs: number): Promise<void> {
    if (this.#stop.signal.aborted) return;
    const { random, timers } = this.#options.world;
    await timers.sleep(spreadPauseMs(random, leastMs), this.#change.signal).catch(() => undefined);
  }

  /** Asks the next server in turn for a session. Resolves to true when every server has now been asked in vain. */
  async #attempt(): Promise<boolean> {
    const { log, onUnreachable } = this.#options;
    const impaired = this.#current?.state === 'impaired' ? this.#current.session : undefined;
    const address = this.#rotation.next(impaired?.address);
    const end = address === undefined ? noServer : await this.#open(address, impaired !== undefined);
    if (end === undefined || this.#stop.signal.aborted || this.#current?.state === 'healthy') return false;
    log.debug({ server: address, reason: end.reason }, 'no session with this server');
    if (end.kind === 'refused') log.error({ server: address, reason: end.reason }, 'the server refuses this node');
    if (end.kind === 'removed') this.#removed(end.reason);
    if (end.kind === 'duplicate') this.#rejected(end.reason);
    if (address !== undefined) this.#reportDates(address, end.reason);
    if (end.kind !== 'lost') this.#restMs = refusedPauseMs;
    if (!this.#rotation.roundEnded) return false;
    if (impaired === undefined || this.#rotation.rounds > impairedRoundsMax) onUnreachable();
    return end.kind === 'lost';
  }

  /** Resolves when the server has said welcome, or to the reason why it has not. */
  async #open(address: string, hasSession: boolean): Promise<SessionEnd | undefined> {
    const { identity, hello, world } = this.#options;
    const session = new ServerSession({
      address,
      identity: identity(),
      hello: {
        ...hello(),
        hasSession,
        processAgeMs: Math.round(world.clock.monotonicMs() - this.#startedMs),
        wasWelcomed: this.#wasWelcomed,
        isDuplicate: this.#rejection !== undefined,
      },
      connectMs: Math.min(connectMsMin * 2 ** (this.#rotation.rounds - 1), connectMsMax),
      world,
      onWelcome: (welcome, from) => this.#begin(welcome, from),
      onMessage: (word, from) => {
        // What an old server still says counts no longer once a new one speaks.
        if (from === this.#current?.session) this.#take(word, this.#current);
      },
      onDrain: () => this.flush(),
    });
    this.#opening = session;
    return await session.welcome.then(
      () => undefined,
      () => session.ended,
    );
  }

  /** With a clock that is far off, no session comes about in which a server could measure it. */
  #reportDates(server: string, reason: string): void {
    if (!/certificate (has expired|is not yet valid)/.test(reason) || this.#outOfDate.has(server)) return;
    this.#outOfDate.add(server);
    this.#options.log.error(
      { server, reason },
      'a certificate is not valid at this time: check the clocks of this node and of the server',
    );
  }

  #rejected(reason: string): void {
    if (this.#rejection !== undefined) return;
    this.#rejection = reason;
    this.#options.log.error({}, reason);
    this.#options.onDuplicate?.();
  }

  #removed(reason: string): void {
    if (this.#isRemoved) return;
    this.#isRemoved = true;
    this.#options.log.error({}, reason);
    this.#options.onRemoved(reason);
  }

  #begin(welcome: agentV1.Welcome, session: ServerSession): void {
    // A server of an earlier version does not know that this process was rejected.
    if (this.#rejection !== undefined) {
      this.#restMs = refusedPauseMs;
      session.close();
      return;
    }
    const { log, onWelcome, reports, world } = this.#options;
    this.#isRemoved = false;
    this.#wasWelcomed = true;
    this.#outOfDate.clear();
    this.#opening = undefined;
    this.#current?.session.close();
    const current: CurrentSession = { session, sinceMs: world.clock.monotonicMs(), state: 'healthy' };
    this.#current = current;
    void session.ended.then((end) => this.#ended(current, end));
    this.#rotation.succeeded();
    log.info({ server: welcome.serverName, address: session.address }, 'session opened');
    onWelcome(welcome);
    reports.restart();
  }

  #take(word: ServerWord, current: CurrentSession): void {
    const { log, onAuthorities, onMessage, servers } = this.#options;
    const { address } = current.session;
    if (word.$case === 'servers') {
      servers.learn(word.value.servers);
      if (word.value.authorities !== '') onAuthorities(word.value.authorities);
    } else if (word.$case === 'goodbye') {
      log.info({ address, reason: word.value.reason }, 'the server says goodbye');
      current.state = 'leaving';
      this.#changed();
    } else if (word.$case === 'impairment') this.#impaired(current, word.value.reason);
    else onMessage(word, current.session);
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
    this.#changed();
  }

  #ended(current: CurrentSession, { kind, reason }: SessionEnd): void {
    if (this.#current !== current) return;
    this.#current = undefined;
    if (this.#stop.signal.aborted) return;
    const { log, world } = this.#options;
    if (current.state !== 'leaving') log.warn({ address: current.session.address, reason }, 'session ended');
    this.#shortSessions = world.clock.monotonicMs() - current.sinceMs < shortMs ? this.#shortSessions + 1 : 0;
    if (this.#shortSessions > 1) this.#restMs = Math.min(pauseMsMin * 2 ** (this.#shortSessions - 2), pauseMsMax);
    if (kind === 'removed') this.#removed(reason);
    if (kind === 'duplicate') this.#rejected(reason);
    if (kind !== 'lost') this.#restMs = refusedPauseMs;
    this.#changed();
  }

  #changed(): void {
    this.#change.abort();
    this.#change = new AbortController();
  }
}
