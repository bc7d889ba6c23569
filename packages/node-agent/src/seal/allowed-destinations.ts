import { type Cidr, cidrContains, isIpv4, parseCidr, parseIpv4, type SealOpenings } from '@berth/api';
import type { SealedSandbox } from './sealed-sandboxes.ts';

/** A sandbox may open TCP connections to this address and port. */
export interface AllowedFlow {
  readonly source: string;
  readonly address: string;
  readonly port: number;
}

type Sandbox = Pick<SealedSandbox, 'address' | 'namespaceUid' | 'service'>;

/** The oldest further addresses of a name are closed again. */
const addressesPerNameMax = 64;
/** This machine, its link with the metadata address, multicast, and the placeholders. */
const closedRanges = [
  '0.0.0.0/8',
  '127.0.0.0/8',
  '169.254.0.0/16',
  '100.100.100.200/32',
  '198.18.0.0/15',
  '224.0.0.0/3',
];

/** The outside addresses that the services of previews may reach: those that their allowed names have resolved to. */
export class AllowedDestinations {
  readonly #closed: readonly Cidr[];
  /** By name. */
  readonly #addresses = new Map<string, readonly string[]>();
  #openings: ReadonlyMap<string, SealOpenings> = new Map();

  /** No name leads into the networks of the cluster. */
  constructor(clusterCidrs: readonly string[]) {
    this.#closed = [...closedRanges, ...clusterCidrs].map(parseCidr);
  }

  update(openings: ReadonlyMap<string, SealOpenings>): void {
    this.#openings = openings;
    const names = [...openings.values()].flatMap(({ allowed }) => Object.values(allowed).flat().map(nameOf));
    for (const name of this.#addresses.keys()) if (!names.includes(name)) this.#addresses.delete(name);
  }

  /** By the UID of the namespace. */
  get proxies(): ReadonlyMap<string, readonly string[]> {
    return new Map([...this.#openings].map(([uid, { proxies }]) => [uid, proxies]));
  }

  allows(sandbox: Sandbox, name: string): boolean {
    return this.#destinationsOf(sandbox).some((each) => nameOf(each) === name);
  }

  /** Takes the answer for an allowed name, and returns the addresses that the sandbox may use. */
  learn(sandbox: Sandbox, name: string, addresses: readonly string[]): readonly string[] {
    const usable = addresses.filter((address) => this.#isOutside(sandbox, address)).slice(0, addressesPerNameMax);
    const earlier = (this.#addresses.get(name) ?? []).filter((each) => !usable.includes(each));
    this.#addresses.set(name, [...earlier, ...usable].slice(-addressesPerNameMax));
    return usable;
  }

  flowsOf(sandbox: Sandbox): readonly AllowedFlow[] {
    return this.#destinationsOf(sandbox).flatMap((destination) =>
      (this.#addresses.get(nameOf(destination)) ?? [])
        .filter((address) => this.#isOutside(sandbox, address))
        .map((address) => ({ source: sandbox.address, address, port: Number(destination.replace(/.*:/, '')) })),
    );
  }

  #destinationsOf({ namespaceUid, service }: Sandbox): readonly string[] {
    const { allowed = {} } = this.#openings.get(namespaceUid) ?? {};
    return Object.hasOwn(allowed, service) ? (allowed[service] ?? []) : [];
  }

  #isOutside({ namespaceUid }: Sandbox, address: string): boolean {
    const isOfCluster = this.#openings.get(namespaceUid)?.clusterAddresses.includes(address) !== false;
    return isIpv4(address) && !isOfCluster && !this.#closed.some((range) => cidrContains(range, parseIpv4(address)));
  }
}

const nameOf = (destination: string): string => destination.replace(/:.*/, '');
