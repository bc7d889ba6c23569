// `@berth/api/images`: the copies of loaded images.
export type { ImageBackup, LoadedImage, LoadedImageSpec } from '../berth/v1/loaded-image.ts';
export { type ImageOrigins, imageObstacle, imageOrigins, statusImagesMax } from '../images/image-availability.ts';
export {
  architectureOf,
  awaitedCopy,
  imagePlacement,
  imagePlacementInputs,
  imageSources,
  isOnlyCopy,
} from '../images/image-placement.ts';
export {
  type CopiedLayers,
  type ImageEntry,
  ImageReports,
  imageRecordKey,
  imageReportLengthMax,
  imageSection,
  type ReportedImage,
  withCopy,
  withImage,
  withStack,
} from '../images/image-records.ts';
export { imageUserKinds, imageUses, loadedImagesOf, usesOfRecords } from '../images/image-uses.ts';
export { releaseImages, releaseSecretType } from '../images/release-images.ts';
