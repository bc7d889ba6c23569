export {
  type AttachedPath,
  type CopiedFiles,
  type CopyWriter,
  copiedFilesAnnotation,
  copiedFilesOf,
  copyWritersAnnotation,
  copyWritersOf,
  projectPathsAnnotation,
  projectPathsOf,
} from './core/v1/stack-data-records.ts';
export { deployedDigests, imageIdAnnotation, isSameImage } from './core/v1/stack-images.ts';
export { releaseImages } from './images/release-images.ts';
