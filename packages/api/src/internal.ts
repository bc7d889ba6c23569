export { deployedDigests, imageIdAnnotation, isSameImage } from './core/v1/stack-images.ts';
