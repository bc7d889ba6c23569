import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { hashText } from '@berth/world';
import type { RequestOwner } from './request-owners.ts';
import { SiteFiles } from './site-files.ts';

/** The requests that belong to no namespace get this part of the space. */
const unroutedShare = 0.03;
const segmentBytesMax = 4 * 2 ** 20;
const unrouted = '_unrouted';
const stackPrefix = 'stack-';

export interface Site {
  /** The name of the namespace, so that one that is created again gets no second share. */
  readonly namespace: string;
  readonly uid: string | undefined;
  /** The name of its directory. */
  readonly name: string;
  readonly stack: string | undefined;
  readonly files: SiteFiles;
}

/** The name of the directory for a stack, or for a route as `KIND/NAME`. */
export function siteName(stack: string | undefined, route: string): string {
  const name = (stack === undefined ? route.toLowerCase() : stackPrefix + stack).replaceAll(/[^\w.-]/g, '-');
  return name.length <= 200 ? name : `${name.slice(0, 200)}-${hashText(name) >>> 0}`;
}

/** The directories `NAMESPACE_UID/SITE`, and their shares of the disk space. */
export class SiteStore {
  readonly #path: string;
  readonly #bytesMax: number;
  readonly #sites = new Map<string, Site>();

  constructor(path: string, bytesMax: number) {
    this.#path = path;
    this.#bytesMax = bytesMax;
    mkdirSync(path, { recursive: true, mode: 0o700 });
    const directories = (parent: string): readonly string[] =>
      readdirSync(parent, { withFileTypes: true }).flatMap((entry) => (entry.isDirectory() ? entry.name : []));
    for (const directory of directories(path))
      for (const name of directories(join(path, directory))) this.#open(directory, name);
  }

  /** Creates the directory if it is missing. */
  siteOf(owner: RequestOwner | undefined): Site {
    if (owner === undefined) return this.#open(unrouted, 'all');
    const { namespace, route, stack } = owner;
    return this.#open(`${namespace.name}_${namespace.uid}`.replaceAll(/[^\w-]/g, '-'), siteName(stack, route));
  }

  #open(directory: string, name: string): Site {
    const path = join(this.#path, directory, name);
    const known = this.#sites.get(path);
    if (known !== undefined) return known;
    const [namespace = '', uid] = directory === unrouted ? [unrouted] : directory.split('_');
    const stack = name.startsWith(stackPrefix) ? name.slice(stackPrefix.length) : undefined;
    // A site loses a whole segment at a time, so one must be a small part of its share.
    const shareBytes = this.#bytesMax * (uid === undefined ? unroutedShare : 1);
    const files = new SiteFiles(path, Math.min(segmentBytesMax, shareBytes / 16));
    const site = { namespace, uid, name, stack, files };
    this.#sites.set(path, site);
    return site;
  }

  get sites(): readonly Site[] {
    return [...this.#sites.values()];
  }

  get bytes(): number {
    return bytesOf(this.sites);
  }

  /** The site that must give up a file: the largest of the largest namespace. Undefined if all fits. */
  excess(budgetBytes: number): Site | undefined {
    const { sites } = this;
    const largest = <T>(items: readonly T[], size: (item: T) => number): T =>
      items.reduce((a, b) => (size(b) > size(a) ? b : a));
    const others = sites.find(({ namespace }) => namespace === unrouted);
    if (others !== undefined && others.files.bytes > budgetBytes * unroutedShare) return others;
    if (bytesOf(sites) <= budgetBytes) return undefined;
    const namespaces = [...Map.groupBy(sites, ({ namespace }) => namespace).values()];
    return largest(largest(namespaces, bytesOf), ({ files }) => files.bytes);
  }

  /** Writes all counts, and deletes what is too old or exceeds the budget. Sites from earlier calls become invalid. */
  save(budgetBytes: number, nowMs: number): void {
    for (const { files } of this.#sites.values()) files.save(nowMs);
    for (const [path, { files }] of this.#sites)
      if ((files.bytes === 0 || files.expiryMs <= nowMs) && files.expire(nowMs)) this.#sites.delete(path);
    for (let site = this.excess(budgetBytes); site?.files.bytes; site = this.excess(budgetBytes))
      site.files.shrink(nowMs);
  }

  /** When the next file expires. */
  get expiryMs(): number {
    return this.sites.reduce((first, { files }) => Math.min(first, files.expiryMs), Number.POSITIVE_INFINITY);
  }
}

function bytesOf(sites: readonly Site[]): number {
  return sites.reduce((sum, { files }) => sum + files.bytes, 0);
}
