import { hash } from 'node:crypto';
import { resources } from '@berth/api';
import { acmeObjectNames, challengeName, isChallengeServed, isInZone, type PendingChallenge } from '@berth/api/ingress';
import { type CertificateRequest, dnsZone } from '@berth/controllers';
import type { World } from '@berth/world';
import { type NameServerSources, readyNameServers } from '../public-dns/name-server-reports.ts';
import { reportRefreshMs } from '../sections/node-reports.ts';
import type { ChallengeResponse } from './acme-client.ts';
import type { AcmeObjects } from './acme-objects.ts';
import { temporaryCertificate } from './temporary-certificate.ts';

const pollMs = 100;
/** The order fails if the proxies and name servers have not confirmed its challenges by then. */
const confirmationTimeoutMs = 60_000;

/** How the hosts of one order are validated. */
export interface ChallengePlan {
  readonly gateway: string | undefined;
  /** The name of the TXT record for each host that uses DNS-01. */
  readonly dnsNames: ReadonlyMap<string, string>;
  /** What the user should check after a failure. */
  readonly advice: string;
}

interface Options extends NameServerSources {
  readonly world: Pick<World, 'clock' | 'timers'>;
}

/** The challenges of the running orders, which reach the proxies and name servers through two ConfigMaps. */
export class PendingChallenges {
  readonly #options: Options;
  readonly #objects: AcmeObjects;
  readonly #http = new Map<string, string>();
  readonly #dns = new Map<string, string>();

  constructor(options: Options, objects: AcmeObjects) {
    this.#options = options;
    this.#objects = objects;
  }

  /**
   * A host in the zone prefers DNS-01, which works while a site is cut off, and others prefer HTTP-01. The leader cannot
   * see what the authority reaches, so later attempts use only the one or the other where they have a choice.
   */
  plan({ about, gateway, hosts, lacksHttp }: CertificateRequest, attempt: number): ChallengePlan {
    const zone = dnsZone(this.#options.cache);
    const httpAdvice =
      'Check that the host names resolve to the nodes, and that the certificate authority can reach port 80. A CDN in front of the nodes must pass /.well-known/acme-challenge/ on to them, and must not require a valid certificate for that path.';
    if (zone === undefined) return { gateway, dnsNames: new Map(), advice: httpAdvice };
    const required = hosts.filter((host) => lacksHttp === true || host.startsWith('*'));
    const preferred = hosts.filter((host) => required.includes(host) || isInZone(zone, host));
    const choices = [preferred, ...[hosts, required].filter(({ length }) => length !== preferred.length)];
    const canAnswer = readyNameServers(this.#options).some(({ challenges, problem }) => challenges || !problem);
    const chosen = canAnswer ? (choices[(attempt - 1) % choices.length] ?? preferred) : required;
    const nameOf = (host: string): string => challengeName(zone, about.metadata.namespace ?? '', host);
    const outside = chosen.find((host) => !isInZone(zone, host));
    const advice = [
      chosen.length > 0 && `For DNS-01, check the delegation of ${zone} with "berth network dns".`,
      outside && `_acme-challenge.${outside.replace('*.', '')} must be a CNAME record for ${nameOf(outside)}.`,
      required.length < hosts.length && `For HTTP-01, c${httpAdvice.slice(1)}`,
    ];
    return {
      gateway,
      dnsNames: new Map(chosen.map((host) => [host, nameOf(host)])),
      advice: advice.filter(Boolean).join(' '),
    };
  }

  /** Resolves when all nodes serve the responses, because the authority may ask any one. They stay until `scope` ends. */
  async publish(
    scope: DisposableStack,
    { dnsNames, gateway }: ChallengePlan,
    responses: readonly ChallengeResponse[],
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, timers } = this.#options.world;
    const [tokens, values]: [string[], string[]] = [[], []];
    const add = (challenges: Map<string, string>, key: string, text: string): string => {
      challenges.set(key, text);
      scope.defer(() => void challenges.delete(key));
      return key;
    };
    for (const { host, keyAuthorization, token } of responses) {
      const name = dnsNames.get(host);
      if (name !== undefined) {
        values.push(add(this.#dns, hash('sha256', keyAuthorization, 'base64url'), name));
        continue;
      }
      // A Gateway's listener without a certificate is not served at all.
      const challenge: PendingChallenge =
        gateway === undefined
          ? { keyAuthorization, temporary: await temporaryCertificate(this.#options.world, host) }
          : { keyAuthorization, gateway };
      tokens.push(add(this.#http, token, JSON.stringify(challenge)));
    }
    await this.store();
    for (const startMs = clock.monotonicMs(); ; await timers.sleep(pollMs, signal)) {
      const waitedMs = clock.monotonicMs() - startMs;
      const obstacle = this.#proxyObstacle(tokens) ?? this.#nameServerObstacle(values, waitedMs);
      if (obstacle === undefined) return;
      if (waitedMs > confirmationTimeoutMs) throw new Error(obstacle);
    }
  }

  /** Also removes the challenges of finished orders and of an earlier leader. */
  async store(): Promise<void> {
    for (const [name, own] of [
      [acmeObjectNames.challenges, this.#http],
      [acmeObjectNames.dnsChallenges, this.#dns],
    ] as const) {
      const stored = Object.entries(this.#objects.configMap(name)?.data ?? {});
      if (stored.length !== own.size || stored.some(([key, text]) => own.get(key) !== text))
        await this.#objects.storeChallenges(name, own);
    }
  }

  #proxyObstacle(tokens: readonly string[]): string | undefined {
    const nodes = this.#options.cache.of(resources.nodes).list();
    return tokens.every((token) => isChallengeServed(nodes, token))
      ? undefined
      : 'the ingress proxies did not confirm the challenge';
  }

  #nameServerObstacle(values: readonly string[], waitedMs: number): string | undefined {
    if (values.length === 0) return undefined;
    // A server that has just started lacks some reports.
    const expected = readyNameServers(this.#options).filter(
      ({ challenges, problem }) => challenges !== undefined || (problem === undefined && waitedMs < reportRefreshMs),
    );
    if (expected.length === 0) return 'no name server of the cluster is ready for the DNS-01 challenge';
    const late = expected.find(({ challenges }) => !values.every((value) => challenges?.includes(value)));
    return late && `the name server on node ${late.node} did not confirm the DNS-01 challenge`;
  }
}
