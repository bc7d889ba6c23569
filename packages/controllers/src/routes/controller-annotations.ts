import type { AnnotationRow } from './annotation-row.ts';
import { nginxRows } from './nginx-annotation-rows.ts';
import { vendorRows } from './vendor-annotation-rows.ts';

/** The Ingress annotations of known controllers. */
export const controllerAnnotations: readonly AnnotationRow[] = [...nginxRows, ...vendorRows];
