import { isOneOff, type Pod } from '@berth/api';
import { stackServiceOf } from '@berth/api/stack';
import type { agentV1 } from '@berth/wire';
import { anyPortRules } from './endpoint-chains.ts';
import type { Reach } from './endpoint-choice.ts';
import type { NetworkUpdate } from './network-update.ts';
import { receiversOf } from './replica-forwarding.ts';
import { ServiceIndex } from './service-index.ts';

/** A pod of this node that has a running sandbox. */
export interface AddressedPod {
  readonly pod: Pod;
  readonly address: string;
}

/** A static address of a stack's service, for the pods of that stack on this node. */
export interface StaticRoute {
  readonly address: string;
  /** The service's own replicas, which reach themselves at the address. */
  readonly replicas: readonly string[];
  /** The other pods of the stack. */
  readonly clients: readonly string[];
  /** The replicas that may get the connections of the clients. */
  readonly receivers: readonly string[];
  /** The nftables statement that picks one. */
  readonly verdict: string;
}

const anyStatic = 'static';

/** The addresses that belong to the services of stacks, according to the network table. */
export class StackAddresses {
  readonly #index = new ServiceIndex(termsOf);

  /** Returns whether a service with a static address has changed. */
  update(update: Pick<NetworkUpdate, 'changed' | 'services'>): boolean {
    return this.#index.update(update).includes(anyStatic);
  }

  get hasStaticAddresses(): boolean {
    return this.#index.has(anyStatic);
  }

  /** Whether a present or former replica of any service has the address. */
  isRecorded(address: string): boolean {
    return this.#index.has(`address ${address}`);
  }

  /** The addresses of the pod's service, the most recently used first. */
  addressesFor(pod: Pod | undefined): readonly string[] {
    const { labels, namespace } = pod?.metadata ?? {};
    const name = isOneOff(pod) ? undefined : stackServiceOf(labels);
    const [entry] = name === undefined ? [] : this.#index.get(`service ${namespace}/${name.stack}/${name.service}`);
    return entry?.stack?.own?.addresses.toReversed() ?? [];
  }

  staticRoutes(pods: readonly AddressedPod[], reach: Reach): readonly StaticRoute[] {
    const members = pods
      .flatMap(({ address, pod: { metadata } }) => {
        const name = stackServiceOf(metadata.labels);
        return name === undefined
          ? []
          : {
              address,
              service: isOneOff({ metadata }) ? '' : name.service,
              stack: `${metadata.namespace}/${name.stack}`,
            };
      })
      .sort((left, right) => (left.address < right.address ? -1 : 1));
    return [...Map.groupBy(members, ({ stack }) => stack)].flatMap(([stack, own]) =>
      this.#index.get(`static ${stack}`).flatMap((entry) => {
        const { addresses, choice } = receiversOf(entry, reach);
        const replicas = own.filter(({ service }) => service === entry.stack?.service).map(({ address }) => address);
        const clients = own.map(({ address }) => address).filter((address) => !replicas.includes(address));
        // Without a replica, the packets must not reach a host that has the same address. A client repeats its SYN.
        const [verdict = 'drop'] = anyPortRules(choice);
        const route = { replicas, clients, receivers: [...addresses], verdict };
        return entry.stack?.own?.staticAddresses.map((address) => ({ address, ...route })) ?? [];
      }),
    );
  }
}

function termsOf({ namespace, stack: selected }: agentV1.ServiceEntry): readonly string[] {
  if (selected?.own === undefined) return [];
  const { own, service, stack } = selected;
  return [
    `service ${namespace}/${stack}/${service}`,
    ...own.addresses.map((address) => `address ${address}`),
    ...(own.staticAddresses.length > 0 ? [anyStatic, `static ${namespace}/${stack}`] : []),
  ];
}
