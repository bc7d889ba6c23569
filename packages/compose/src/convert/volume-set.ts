import { podTemplateHash, type Volume } from '@berth/api';
import { objectName } from './object-parts.ts';

/** The volumes of a pod. Each source becomes one volume, however many containers mount it. */
export class VolumeSet {
  readonly #volumes = new Map<string, Volume>();

  get volumes(): readonly Volume[] {
    return [...this.#volumes.values()];
  }

  /** Returns the name of the volume. It is derived from the source, so reordering the file does not change it. */
  add(hint: string, source: Omit<Volume, 'name'>): string {
    const name = `${objectName(hint).slice(0, 40)}-${podTemplateHash(source)}`;
    this.#volumes.set(name, { name, ...source });
    return name;
  }

  /** Adds a volume that is not shared with other owners. */
  addOwn(hint: string, owner: string, source: Omit<Volume, 'name'>): string {
    const name = `${objectName(hint).slice(0, 40)}-${podTemplateHash([owner, hint, source])}`;
    this.#volumes.set(name, { name, ...source });
    return name;
  }
}
