import { Series, slotCount } from './series.ts';
import { clusterGroup } from './series-keys.ts';

/** For the series of all namespaces together. At the limit, `trim` evicts series. */
const historyBytesMax = 64 * 2 ** 20;

export interface KeyedSeries {
  readonly group: string;
  readonly key: string;
  readonly series: Series;
}

const none: ReadonlyMap<string, Series> = new Map();
const bytesOf = (key: string, series: Series): number => key.length + series.bytes;

/** All series of a server, in bounded memory. */
export class SeriesStore {
  readonly #groups = new Map<string, Map<string, Series>>();
  readonly #bytesMax: number;
  #serial = 0;

  constructor(bytesMax: number = historyBytesMax) {
    this.#bytesMax = bytesMax;
  }

  group(group: string): ReadonlyMap<string, Series> {
    return this.#groups.get(group) ?? none;
  }

  *all(): Generator<KeyedSeries> {
    for (const [group, members] of this.#groups) for (const [key, series] of members) yield { group, key, series };
  }

  /** Creates the series if it does not exist. */
  open(group: string, key: string, width: number): Series {
    let members = this.#groups.get(group);
    if (members === undefined) {
      members = new Map();
      this.#groups.set(group, members);
    }
    let series = members.get(key);
    if (series === undefined) {
      series = new Series(++this.#serial, width);
      members.set(key, series);
    }
    return series;
  }

  /**
   * Drops the series that have no value within an hour of `slot`, and evicts others until the rest fits the limit.
   * Series that have ended go before any current one, so one namespace's churn never evicts what others are running.
   */
  trim(slot: number): void {
    let excess = -this.#bytesMax;
    for (const [group, members] of this.#groups) {
      for (const [key, series] of members) {
        if (Math.abs(slot - series.lastSlot) >= slotCount) members.delete(key);
        else if (group !== clusterGroup) excess += bytesOf(key, series);
      }
      if (members.size === 0) this.#groups.delete(group);
    }
    if (excess > 0) excess -= this.#evict(excess, (series) => series.lastSlot < slot);
    if (excess > 0) this.#evict(excess, () => true);
  }

  /** Evicts from the namespaces whose candidates take the most memory, down to a common level. Returns the bytes freed. */
  #evict(bytes: number, isCandidate: (series: Series) => boolean): number {
    const namespaces = [...this.#groups]
      .filter(([group]) => group !== clusterGroup)
      .map(([, members]) => {
        const candidates = [...members].filter(([, series]) => isCandidate(series));
        return { members, candidates, size: candidates.reduce((sum, [key, series]) => sum + bytesOf(key, series), 0) };
      });
    const level = levelThatFrees(
      bytes,
      namespaces.map(({ size }) => size),
    );
    let freed = 0;
    for (const { candidates, members, size } of namespaces) {
      if (size <= level) continue;
      let left = size;
      for (const [key, series] of candidates.sort(inEvictionOrder)) {
        if (left <= level) break;
        members.delete(key);
        left -= bytesOf(key, series);
      }
      freed += size - left;
    }
    return freed;
  }
}

/** The size to which all larger sizes must be reduced to free `bytes`. */
function levelThatFrees(bytes: number, sizes: readonly number[]): number {
  const descending = sizes.toSorted((left, right) => right - left);
  let sum = 0;
  for (const [index, size] of descending.entries()) {
    sum += size;
    const level = (sum - bytes) / (index + 1);
    if (level >= (descending[index + 1] ?? 0)) return level;
  }
  return 0;
}

/** Pods go first, then the series that ended earliest, then the newest, which have the least to lose. */
function inEvictionOrder([leftKey, left]: [string, Series], [rightKey, right]: [string, Series]): number {
  const byKind = Number(rightKey.startsWith('pod/')) - Number(leftKey.startsWith('pod/'));
  return byKind || left.lastSlot - right.lastSlot || right.serial - left.serial;
}
