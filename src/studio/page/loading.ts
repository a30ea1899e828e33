/** The status line that takes the place of a page while it loads. */
import { render } from 'preact';

/**
 * Replaces the page with a status line and a progress bar, or updates them.
 * @param fraction  the share of the work that is done, or null if it is unknown
 */
export function showLoading(text: string, fraction: number | null = null): void {
  if (document.getElementById('said') === null) {
    render(null, document.body);
    document.body.insertAdjacentHTML('beforeend', '<p id="said" role="status"><span></span><progress></progress></p>');
  }
  document.querySelector('#said span')?.replaceChildren(`${text} …`);
  const bar = document.querySelector('#said progress');
  if (fraction === null) bar?.removeAttribute('value');
  else bar?.setAttribute('value', String(fraction));
}

export function hideLoading(): void {
  document.getElementById('said')?.remove();
}

/** Resolves once the browser has shown the latest changes. A hidden tab shows none, and does not wait. */
export async function painted(): Promise<void> {
  if (!document.hidden) await new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));
}
