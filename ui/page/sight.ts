// Leads the eye and the keyboard to a part of the page.

/** Once the page is drawn. */
export function bringIntoSight(selector: string, block: ScrollLogicalPosition): void {
  setTimeout(() => document.querySelector(selector)?.scrollIntoView({ block }));
}

/** Once the page is drawn. */
export function focusSoon(selector: string): void {
  setTimeout(() => document.querySelector<HTMLElement>(selector)?.focus());
}
