import { devicesAnnotation } from '../device/devices.ts';
import { gangAnnotation, gangSizeAnnotation, gangTopologyAnnotation } from './gang-spec.ts';

/** The pod annotations that a session reads. A caller that passes reduced pods must keep them. */
export const schedulingAnnotations: readonly string[] = [
  devicesAnnotation,
  gangAnnotation,
  gangSizeAnnotation,
  gangTopologyAnnotation,
];
