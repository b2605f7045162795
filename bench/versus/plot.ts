// Paired rounds as an SVG: a dot for each round and a mark for the median, on a scale of doublings.

import { type Figure, median, type Pair, rowsOf } from './table.ts';

const ROW_HEIGHT = 24;
const FACTORS = [0.25, 0.5, 1, 2, 4];

export function plotOf(rounds: readonly Pair[]): string {
  const rows = rowsOf(rounds);
  const height = ROW_HEIGHT * (rows.length + 3);
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 780 ${height}" font-family="sans-serif" font-size="13">`,
    '<title>Kontiki beside its peer</title><rect width="100%" height="100%" fill="#fff"/>',
    `<text x="${xOf(1)}" y="18" text-anchor="middle">Kontiki is so many times as good</text>`,
    ...FACTORS.map(factor => gridLine(factor, height - ROW_HEIGHT)),
    ...rows.map(([title, pairs], i) => row(title, pairs, ROW_HEIGHT * (i + 2))),
    '</svg>\n',
  ].join('\n');
}

function gridLine(factor: number, bottom: number): string {
  const x = xOf(factor);
  const line = `<path d="M${x} 30V${bottom}" stroke="${factor === 1 ? '#000' : '#ddd'}"/>`;
  return `${line}<text x="${x}" y="${bottom + 16}" text-anchor="middle">${factor}</text>`;
}

function row(title: string, pairs: readonly Pair<Figure>[], y: number): string {
  const leads = pairs.map(([a, b]) => (a.isLessBetter ? b.value / a.value : a.value / b.value));
  const dots = leads.map(lead => `<circle cx="${xOf(lead)}" cy="${y}" r="3" fill="#2a6fb088"/>`);
  const mark = `<path d="M${xOf(median(leads))} ${y - 8}v16" stroke="#000" stroke-width="3"/>`;
  return `<text x="335" y="${y + 4}" text-anchor="end">${title}</text>${dots.join('')}${mark}`;
}

function xOf(factor: number): number {
  return Math.round(560 + 70 * Math.min(3, Math.max(-3, Math.log2(factor))));
}
