// Up to 0.6.0, a claim had a record of the local files from which it was filled, and got no later change.
import { type PersistentVolumeClaim, podTemplateHash } from '@berth/api';
import { copiedFilesOf } from '@berth/api/stack';
import type { Measurement } from '../project/project-files.ts';

/** Returns whether a file, by its name in the claim, is still as the record has it. */
export function copiedAsBefore(
  claim: PersistentVolumeClaim | undefined,
  measure: () => Measurement | undefined,
): (name: string) => boolean {
  const { files = {}, sampleBytes = 0 } = (claim && copiedFilesOf(claim.metadata)) ?? {};
  return (name) => {
    const file = Object.hasOwn(files, name) ? measure()?.files?.find((each) => each.name === name) : undefined;
    // The digest of a larger file covers only its ends.
    if (file === undefined || file.bytes > sampleBytes) return false;
    return files[name] === `${file.bytes}:${podTemplateHash([[name, file.bytes, file.digestOf(sampleBytes)]])}`;
  };
}
