/** Releases up to 0.6.0 wrote these annotations of a Node, which nothing reads. They go when its agent connects. */
export const retiredNodeAnnotations: readonly string[] = [
  'berth.dev/capture-version',
  'berth.dev/overlay-version',
  'berth.dev/weights-version',
  'berth.dev/cordoned-by-drill',
];
