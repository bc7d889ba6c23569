/** The browser reads the content shortly after the click, so the URL must outlive it. */
const urlLifetimeMs = 10_000;

/** Lets the browser download some content. Its type prevents the browser from showing it as a page. */
export function saveFile(fileName: string, content: BlobPart): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([content], { type: 'application/octet-stream' }));
  link.download = fileName;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), urlLifetimeMs);
}
