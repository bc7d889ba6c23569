import type { Places } from '../../../src/volume/file-system/file-system-journal.ts';
import type { FileSystemRecord, VolumePlace } from '../../../src/volume/file-system/file-system-record.ts';

export const nameOf = (place: VolumePlace): string => ('uuid' in place ? place.uuid : place.kind);

/** File systems whose content is one text. A mount hides a directory that is at `volumes`. */
export class ModelMachine {
  record: FileSystemRecord;
  readonly contents: Map<string, string>;
  mounted: VolumePlace | undefined;
  isDirectoryInPlace: boolean;
  /** Undefined without systemd. */
  atBoot: VolumePlace | undefined;
  isCopyOpen = false;
  readonly formatted: string[] = [];
  /** Called before and after each change. */
  interrupt: () => Promise<void> | void = () => undefined;

  constructor(place: VolumePlace, { hasSystemd }: { readonly hasSystemd: boolean } = { hasSystemd: true }) {
    this.record = { current: 'uuid' in place ? place : { kind: 'Directory' } };
    this.contents = new Map([[nameOf(place), 'data']]);
    this.isDirectoryInPlace = place.kind === 'Directory';
    this.mounted = this.isDirectoryInPlace ? undefined : place;
    this.atBoot = hasSystemd || place.kind === 'Mount' ? place : undefined;
  }

  /** The name of the place that pods would get. */
  get visible(): string | undefined {
    return this.mounted === undefined ? (this.isDirectoryInPlace ? 'Directory' : undefined) : nameOf(this.mounted);
  }

  get content(): string | undefined {
    return this.contents.get(this.visible ?? '');
  }

  reboot(): void {
    this.isCopyOpen = false;
    this.mounted = this.atBoot?.kind === 'Directory' ? undefined : this.atBoot;
    if (this.mounted !== undefined && this.isDirectoryInPlace) throw new Error('the boot has hidden the directory');
  }

  get places(): Places {
    const change = async (work: () => unknown): Promise<void> => {
      await this.interrupt();
      work();
      await this.interrupt();
    };
    return {
      read: async () => this.record,
      write: (record) => change(() => Object.assign(this, { record })),
      observe: async () => ({
        isMounted: this.mounted !== undefined,
        uuid: this.mounted && 'uuid' in this.mounted ? this.mounted.uuid : undefined,
        hasMarker: this.content !== undefined,
        hasOldDirectory: this.contents.has('Directory') && !this.isDirectoryInPlace,
      }),
      create: (place) =>
        change(() => {
          this.formatted.push(nameOf(place));
          this.contents.set(nameOf(place), 'empty');
        }),
      closeCopy: () => change(() => Object.assign(this, { isCopyOpen: false })),
      detach: ({ kind }) =>
        change(() =>
          Object.assign(this, kind === 'Directory' ? { isDirectoryInPlace: false } : { mounted: undefined }),
        ),
      attach: (place) =>
        change(() => {
          if (this.visible !== undefined) throw new Error(`${nameOf(place)} would hide ${this.visible}`);
          Object.assign(this, place.kind === 'Directory' ? { isDirectoryInPlace: true } : { mounted: place });
        }),
      mountAtBoot: (place) => change(() => Object.assign(this, { atBoot: this.atBoot && place })),
      erase: (place) => change(() => this.contents.delete(nameOf(place))),
    };
  }
}
