export const captureVersionAnnotation = 'berth.dev/capture-version';
export const overlayVersionAnnotation = 'berth.dev/overlay-version';
export const weightsVersionAnnotation = 'berth.dev/weights-version';

/** Servers of e44af5d and 0.2.0 read these annotations of a Node instead of its agent's version. */
export function featureMarkers(version: string): Record<string, string> {
  return { [captureVersionAnnotation]: '1', [overlayVersionAnnotation]: '1', [weightsVersionAnnotation]: version };
}

/** A server of e44af5d marks the cordon of a drill with the drill's UID, and uncordons the node by this annotation. */
export const drillCordonAnnotation = 'berth.dev/cordoned-by-drill';

/** The annotation stays only while its drill is the only holder of the cordon. */
export function withDrillCordon(annotations: Record<string, string>, holders: readonly string[]): typeof annotations {
  const { [drillCordonAnnotation]: drill, ...others } = annotations;
  return holders.length === 1 && holders[0] === drill ? annotations : others;
}
