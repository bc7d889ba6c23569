import { ApiError, formatTime, isClientError, resources, type Secret } from '@berth/api';
import { type AcmeSettings, acmeObjectNames, acmeSettingsOf } from '@berth/api/ingress';
import { areRoutesCompiled, certificateRequests, routeInputs } from '@berth/controllers';
import type { ObjectCache } from '@berth/registry';
import { KeyedWorkStatus, messageOf, WorkStatus, type World } from '@berth/world';
import type { Logger } from 'pino';
import type { Outbound } from '../http/outbound-port.ts';
import type { RecordEvent } from '../loops/event-report.ts';
import { createServerRequest, generateKeyPair } from '../pki/x509.ts';
import type { NodeReports } from '../sections/node-reports.ts';
import { AcmeClient, AcmeError, type PublishChallenges, WildcardError } from './acme-client.ts';
import { AcmeObjects, type AcmeObjectsOptions, type IssuedCertificate, reportNameOf } from './acme-objects.ts';
import { type Order, orderOf } from './certificate-order.ts';
import { certificateIn, fallbackHosts, renewalMs } from './certificate-secrets.ts';
import {
  attemptCount,
  earliestOrderMs,
  earliestRepeatMs,
  type OrderHistory,
  previewHistoryKey,
  withCertificate,
  withDelay,
  withOrder,
  withPreviewCertificate,
} from './order-history.ts';
import { type ChallengePlan, PendingChallenges } from './pending-challenges.ts';
import { issuedIdOf, RenewalAdvice } from './renewal-advice.ts';

export interface CertificateManagerOptions extends Pick<AcmeObjectsOptions, 'registry' | 'fence'> {
  readonly cache: Pick<ObjectCache, 'of' | 'onChange' | 'waitFor'>;
  readonly reports: Pick<NodeReports, 'get'>;
  readonly outbound: Pick<Outbound, 'connectToUrl'>;
  readonly world: Pick<World, 'clock' | 'failures' | 'timers'>;
  readonly log: Logger;
  readonly recordEvent: RecordEvent;
}

/** Further orders wait. A namespace has one order at a time, so it cannot occupy all of them. */
const concurrentOrdersMax = 4;
/** Changes are collected for this time. */
const settleMs = 250;
/** The longest time between two checks, which matters when the clock jumps. */
const checkIntervalMs = 600_000;
/** The pause after an error of the store. */
const storeRetryMs = 10_000;
/** After this many failures to store a certificate, it is lost. */
const storeAttemptsMax = 6;
const orderTimeoutMs = 300_000;
/** A failure is critical if the present certificate expires within this time. */
const criticalMs = 3 * 86_400_000;
const cleanupSubject = 'challenges and reports';

/** Orders and renews the certificates that Ingresses and Gateways request, during one leadership term. */
export class CertificateManager implements AsyncDisposable {
  readonly #options: CertificateManagerOptions;
  readonly #stopping = new AbortController();
  readonly #objects: AcmeObjects;
  readonly #listening: Disposable;
  /** By namespace. */
  readonly #orders = new Map<string, Promise<void>>();
  /** The hosts of running orders. The authority may give two orders for one host the same pending authorization. */
  readonly #orderedHosts = new Set<string>();
  readonly #challenges: PendingChallenges;
  readonly #advice: RenewalAdvice;
  /** The directory and contact with which this leader has updated the account. */
  #account: string | undefined;
  readonly #accountStatus: WorkStatus;
  readonly #writes: KeyedWorkStatus;
  #inquiry: Promise<void> | undefined;
  #cleanup: Promise<void> | undefined;
  #next: { readonly timer: Disposable; readonly atMs: number } | undefined;

  constructor(options: CertificateManagerOptions) {
    this.#options = options;
    this.#accountStatus = new WorkStatus('acmeAccount', options);
    this.#writes = new KeyedWorkStatus('acmeState', { world: options.world });
    this.#objects = new AcmeObjects({ ...options, signal: this.#stopping.signal });
    this.#challenges = new PendingChallenges(options, this.#objects);
    this.#advice = new RenewalAdvice(options.world.clock);
    // Most clusters have never used ACME.
    const isUsed = () =>
      [acmeObjectNames.settings, acmeObjectNames.orders].some((name) => this.#objects.configMap(name));
    this.#listening = options.cache.onChange(() => isUsed() && this.#checkAfter(settleMs), { resources: routeInputs });
    if (this.#objects.configMap(acmeObjectNames.settings) !== undefined) this.#checkAfter(settleMs);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopping.abort(new Error('this server is no longer the leader'));
    for (const each of [this.#listening, this.#accountStatus, this.#writes]) each[Symbol.dispose]();
    this.#next?.timer[Symbol.dispose]();
    await Promise.all([...this.#orders.values(), this.#cleanup, this.#inquiry]);
  }

  #checkAfter(delayMs: number): void {
    const { clock, timers } = this.#options.world;
    const atMs = clock.monotonicMs() + delayMs;
    if (this.#stopping.signal.aborted || (this.#next !== undefined && this.#next.atMs <= atMs)) return;
    this.#next?.timer[Symbol.dispose]();
    this.#next = { atMs, timer: timers.after(delayMs, () => this.#check()) };
  }

  #check(): void {
    const { cache, world } = this.#options;
    if (this.#stopping.signal.aborted || !areRoutesCompiled(cache, () => this.#check())) return;
    const nowMs = world.clock.wallMs();
    const settings = acmeSettingsOf(this.#objects.configMap(acmeObjectNames.settings));
    const reports = new Set<string>();
    const issued = new Set<string>();
    const repeated = new Map<Order, number>();
    this.#next = undefined;
    this.#checkAfter(checkIntervalMs);
    for (const order of settings === undefined
      ? []
      : certificateRequests(cache).map((each) => orderOf(each, settings, cache))) {
      const { identity, namespace, secretName } = order;
      const secret = cache.of(resources.secrets).get(`${namespace}/${secretName}`);
      const id = issuedIdOf(secret, order.settings.directory);
      if (id !== undefined) issued.add(id);
      let startMs = this.#dueMs(order, secret);
      if (startMs <= nowMs) {
        const history = this.#objects.history(order.historyKey, nowMs);
        reports.add(`${namespace}/${reportNameOf(secretName)}`);
        startMs = earliestOrderMs(history, identity);
        if (earliestRepeatMs(history, identity) > nowMs) repeated.set(order, startMs);
      }
      if (startMs > nowMs) this.#checkAfter(startMs - nowMs);
      else if (!this.#orders.has(namespace) && this.#orders.size < concurrentOrdersMax) this.#start(order);
    }
    if (settings !== undefined) this.#startInquiry(settings, issued);
    else this.#accountStatus.succeeded();
    this.#writes.keepOnly((subject) => subject === cleanupSubject || this.#orders.has(subject));
    if (this.#cleanup !== undefined) this.#checkAfter(settleMs);
    this.#cleanup ??= this.#guarded(
      cleanupSubject,
      this.#cleanUp(reports).then(() => this.#reportRepeats(repeated)),
    ).finally(() => {
      this.#cleanup = undefined;
    });
  }

  /** The authority's advice can only make a renewal earlier. */
  #dueMs({ hosts, settings: { directory } }: Order, secret: Secret | undefined): number {
    return Math.min(renewalMs(secret, hosts, directory), this.#advice.renewalMs(issuedIdOf(secret, directory)));
  }

  /** Updates the account after a change of the settings, and asks for the renewal times of the issued certificates. */
  #startInquiry(settings: AcmeSettings, issued: ReadonlySet<string>): void {
    const outdated = this.#advice.outdated(issued);
    const account = `${settings.directory} ${settings.email}`;
    if (issued.size === 0 || (outdated.length === 0 && account === this.#account)) {
      this.#accountStatus.succeeded();
      return;
    }
    const inquire = async (): Promise<void> => {
      using scope = new DisposableStack();
      const { client } = await this.#connect(scope, settings);
      for (const id of outdated) await this.#advice.ask(client, id);
      if (account !== this.#account) await client.updateAccount();
      this.#account = account;
      this.#accountStatus.succeeded();
    };
    this.#inquiry ??= inquire()
      .catch(async (error: unknown) => {
        this.#accountStatus.failed(error);
        this.#checkAfter(settleMs);
        await this.#options.world.timers.sleep(checkIntervalMs, this.#stopping.signal).catch(() => undefined);
      })
      .finally(() => {
        this.#inquiry = undefined;
        this.#checkAfter(settleMs);
      });
  }

  async #connect(
    scope: DisposableStack,
    settings: AcmeSettings,
    plan?: ChallengePlan,
  ): Promise<{ client: AcmeClient; signal: AbortSignal }> {
    const { log, outbound, world } = this.#options;
    const timeout = new AbortController();
    scope.use(
      world.timers.after(orderTimeoutMs, () => timeout.abort(new Error('the order did not finish in 5 minutes'))),
    );
    const signal = AbortSignal.any([this.#stopping.signal, timeout.signal]);
    const accountKey = await this.#objects.accountKey();
    const warn = (message: string): void => log.warn(message);
    const dnsHosts = new Set(plan?.dnsNames.keys());
    const hasUsedDns = this.#objects.configMap(acmeObjectNames.dnsChallenges) !== undefined;
    return {
      client: new AcmeClient({ settings, accountKey, outbound, world, signal, warn, dnsHosts, hasUsedDns }),
      signal,
    };
  }

  /** `repeated` has the times at which the orders start. */
  async #reportRepeats(repeated: ReadonlyMap<Order, number>): Promise<void> {
    const { cache, world } = this.#options;
    for (const [order, startMs] of repeated) {
      const { about, namespace, secretName } = order;
      const name = reportNameOf(secretName);
      const message = `Secret ${secretName} keeps needing a new certificate before its renewal is due. The next order is at ${formatTime(startMs)}.`;
      if (cache.of(resources.healthReports).get(`${namespace}/${name}`)?.spec.message === message) continue;
      const subject = { kind: about.kind, name: about.metadata.name };
      const action = 'Stop the tool that resets or deletes the Secret, for example by removing it from the manifests.';
      const reportedAt = formatTime(world.clock.wallMs());
      await this.#objects.reportProblem(
        { namespace, name },
        { subject, state: 'Warning', message, reportedAt, action },
      );
      this.#record(order, 'Warning', 'CertificateDelayed', message);
    }
  }

  /** Removes the reports of solved problems, and the tokens of finished orders, also those of an earlier leader. */
  async #cleanUp(reports: ReadonlySet<string>): Promise<void> {
    await this.#challenges.store();
    await this.#objects.keepReports(reports);
  }

  #start(order: Order): void {
    const hosts = [...order.hosts, ...(order.coveredHosts ?? [])];
    if (hosts.some((host) => this.#orderedHosts.has(host))) return;
    for (const host of hosts) this.#orderedHosts.add(host);
    const work = this.#guarded(order.namespace, this.#attempt(order)).finally(() => {
      for (const host of hosts) this.#orderedHosts.delete(host);
      this.#orders.delete(order.namespace);
      this.#checkAfter(settleMs);
    });
    this.#orders.set(order.namespace, work);
  }

  async #guarded(subject: string, work: Promise<void>): Promise<void> {
    const { log, world } = this.#options;
    const { signal } = this.#stopping;
    try {
      await work;
      this.#writes.succeeded(subject);
    } catch (error) {
      if (!signal.aborted) log.warn({ err: error }, 'cannot store the state of automatic HTTPS');
      if (isClientError(error)) this.#writes.succeeded(subject);
      else this.#writes.failed(subject, error);
      await world.timers.sleep(storeRetryMs, signal).catch(() => undefined);
      this.#checkAfter(settleMs);
    }
  }

  async #attempt(order: Order): Promise<void> {
    const { historyKey, identity, namespace, secretName: name, settings } = order;
    const { clock } = this.#options.world;
    const before = await this.#objects.latestSecret({ namespace, name });
    const nowMs = clock.wallMs();
    if (this.#dueMs(order, before) > nowMs) return;
    await this.#objects.changeHistory(order.historyKey, nowMs, (history) => withOrder(history, identity, nowMs));
    const attempt = attemptCount(this.#objects.history(order.historyKey, nowMs), identity);
    const plan = this.#challenges.plan(order, attempt);
    let dueMs: number;
    try {
      dueMs = await this.#issue(order, plan, issuedIdOf(before, settings.directory));
    } catch (error) {
      if (this.#stopping.signal.aborted) return;
      await this.#reportFailure(order, plan, error, certificateIn(before)?.validToDate.getTime());
      // The authority's other refusals would only be repeated, and count against its limits.
      if (error instanceof WildcardError || !(error instanceof AcmeError)) await this.#fallBack(order, attempt, before);
      return;
    }
    const atMs = clock.wallMs();
    await this.#objects.changeHistory(order.historyKey, atMs, (history) =>
      withCertificate(
        historyKey === previewHistoryKey ? withPreviewCertificate(history, atMs) : history,
        identity,
        atMs,
        dueMs,
      ),
    );
  }

  /** Gets a certificate for the hosts that do not need the wildcards. The failed order keeps its report and its delay. */
  async #fallBack(failed: Order, attempt: number, before: Secret | undefined): Promise<void> {
    const nowMs = this.#options.world.clock.wallMs();
    const order = orderOf(
      { ...failed, hosts: fallbackHosts(failed, before, nowMs + criticalMs) },
      failed.settings,
      this.#options.cache,
    );
    const { hosts, identity, settings } = order;
    const earliestMs = earliestOrderMs(this.#objects.history(order.historyKey, nowMs), identity);
    if (hosts.length === 0 || Math.max(this.#dueMs(order, before), earliestMs) > nowMs) return;
    const note = (change: (history: OrderHistory) => OrderHistory) =>
      this.#objects.changeHistory(order.historyKey, nowMs, (history) => ({
        ...change(history),
        attempts: history.attempts,
      }));
    await note((history) => withOrder(history, identity, nowMs));
    await this.#issue(order, this.#challenges.plan(order, attempt), issuedIdOf(before, settings.directory)).then(
      (dueMs) => note((history) => withCertificate(history, identity, nowMs, dueMs)),
      (error: unknown) => {
        const message = `the order without the wildcards failed too: ${messageOf(error).slice(0, 850)}`;
        if (!this.#stopping.signal.aborted) this.#record(order, 'Warning', 'CertificateFailed', message);
      },
    );
  }

  /** Returns when the new certificate is due for renewal. */
  async #issue(order: Order, plan: ChallengePlan, replaces: string | undefined): Promise<number> {
    const { hosts, namespace, secretName: name, settings } = order;
    const { world } = this.#options;
    const { directory } = settings;
    const keys = await generateKeyPair();
    const keyPem = keys.privateKey;
    // A certificate that cannot be stored, for example because of a quota, would count against the rate limits.
    await this.#objects.storeCertificate(
      { namespace, name },
      { chainPem: keys.publicKey, keyPem, directory },
      { dryRun: true },
    );
    using scope = new DisposableStack();
    const { client, signal } = await this.#connect(scope, settings, plan);
    const publish: PublishChallenges = (responses) => this.#challenges.publish(scope, plan, responses, signal);
    const chainPem = await client.order(hosts, await createServerRequest(keys, hosts), publish, replaces);
    const candidate = {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: {},
      data: { 'tls.crt': btoa(chainPem), 'tls.key': btoa(keyPem) },
    };
    const dueMs = renewalMs(candidate, hosts, directory);
    if (dueMs === 0) throw new Error('the authority returned a certificate that does not match the request');
    await this.#store(order, { chainPem, keyPem, directory });
    if (dueMs <= world.clock.wallMs())
      throw new Error("the new certificate is already due for renewal; check the leader's clock");
    const expiry = formatTime(certificateIn(candidate)?.validToDate.getTime() ?? 0);
    const message = `Secret ${name} has a certificate for ${hosts.join(', ')} until ${expiry}`;
    this.#record(order, 'Normal', 'CertificateIssued', message);
    return dueMs;
  }

  async #store(order: Order, issued: IssuedCertificate, attempt = 1): Promise<void> {
    try {
      await this.#objects.storeCertificate({ namespace: order.namespace, name: order.secretName }, issued);
    } catch (error) {
      if (attempt === storeAttemptsMax || (error instanceof ApiError && error.code < 429)) throw error;
      await this.#options.world.timers.sleep(storeRetryMs, this.#stopping.signal);
      await this.#store(order, issued, attempt + 1);
    }
  }

  async #reportFailure(
    order: Order,
    { advice }: ChallengePlan,
    error: unknown,
    expiryMs: number | undefined,
  ): Promise<void> {
    const { about, hosts, identity, namespace, secretName } = order;
    const nowMs = this.#options.world.clock.wallMs();
    const delayMs = error instanceof AcmeError ? error.retryAfterMs : 0;
    await this.#objects.changeHistory(order.historyKey, nowMs, (history) =>
      withDelay(history, identity, nowMs, delayMs),
    );
    const retry = formatTime(
      Math.max(earliestOrderMs(this.#objects.history(order.historyKey, nowMs), identity), nowMs),
    );
    const expiry = expiryMs === undefined ? '' : ` The present certificate expires at ${formatTime(expiryMs)}.`;
    // A report has at most 1,024 bytes.
    const cause = Buffer.from(`no certificate for ${hosts.join(', ').slice(0, 200)}: ${messageOf(error)}`).toString(
      'utf8',
      0,
      850,
    );
    const message = `${cause}.${expiry} The next attempt is at ${retry}.`;
    this.#record(order, 'Warning', 'CertificateFailed', message);
    await this.#objects.reportProblem(
      { namespace, name: reportNameOf(secretName) },
      {
        subject: { kind: about.kind, name: about.metadata.name },
        state: expiryMs !== undefined && expiryMs - nowMs < criticalMs ? 'Critical' : 'Warning',
        message,
        reportedAt: formatTime(nowMs),
        action: advice,
      },
    );
  }

  #record(
    { about: { apiVersion, kind, metadata }, namespace }: Order,
    type: 'Normal' | 'Warning',
    reason: string,
    message: string,
  ): void {
    const about = { apiVersion, kind, namespace, name: metadata.name, uid: metadata.uid };
    this.#options.recordEvent({ about, type, reason, message, component: 'acme-controller' });
  }
}
