import type { HostCommands } from '../host/host-commands.ts';
import type { NamedSet } from './ruleset.ts';

/**
 * The kernel finds a set by a linear search, and checks all elements of a map for each new rule that uses it. So
 * neither one map for each Service nor one for all of them scales.
 */
const mapCount = 64;
/** A longer list gets an anonymous map. */
export const listLengthMax = 65_536;

export type MapLayout = 'anonymous' | 'named';

/** nft 0.9.8 writes the integer keys of a named map in the wrong byte order, without an error. 1.0.6 is known to work. */
export async function mapLayout(commands: Pick<HostCommands, 'run'>): Promise<MapLayout> {
  return / v(?:0\.|1\.0\.[0-5]\b)/.test(await commands.run('nft', ['--version'])) ? 'anonymous' : 'named';
}

/** The endpoint addresses of one rule. Its slot is a range of keys in one of the maps. */
export interface EndpointList {
  readonly slot: number;
  readonly ips: readonly string[];
}

/** Allocates the slots. A hash would let a user choose the name of a Service so that it gets another one's slot. */
export class EndpointMaps {
  readonly #free: number[] = [];
  #slots = 0;

  /** An address keeps its position in `previous` if it can, so that one endpoint changes at most two elements. */
  place(addresses: readonly string[], previous: EndpointList | undefined): EndpointList {
    const unplaced = new Set(addresses);
    const kept = [...unplaced].map((_, at) =>
      unplaced.delete(previous?.ips[at] ?? '') ? previous?.ips[at] : undefined,
    );
    const others = unplaced.values();
    return {
      slot: previous?.slot ?? this.#free.pop() ?? this.#slots++,
      ips: kept.map((ip) => ip ?? (others.next().value as string)),
    };
  }

  release({ slot }: EndpointList): void {
    this.#free.push(slot);
  }

  /** The maps that have been used, without their elements. */
  declarations(): readonly [string, NamedSet][] {
    const map: NamedSet = { kind: 'map', declaration: 'typeof numgen random mod 2 : ip daddr;' };
    return Array.from({ length: Math.min(this.#slots, mapCount) }, (_, slot) => [placeOf(slot).map, map]);
  }
}

export function placeOf(slot: number): { readonly map: string; readonly offset: number } {
  return { map: `endpoints-${slot % mapCount}`, offset: Math.floor(slot / mapCount) * listLengthMax };
}

/** The expression that gives a random address of the list. */
export function randomAddress({ ips, slot }: EndpointList): string {
  const { map, offset } = placeOf(slot);
  return `numgen random mod ${ips.length} offset ${offset} map @${map}`;
}
