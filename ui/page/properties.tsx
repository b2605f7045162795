// Figure 3 of the paper: each safety property, and a run that breaks it.

import { BREAKS_PROPERTY } from '../broken.ts';
import { showBreach } from './opening.ts';
import { words } from './store.ts';
import { Text } from './text.tsx';

export function Properties() {
  const { ui, lessons, properties, broken } = words.value;
  const { title, scenes } = lessons['figure-3']!;
  return (
    <article class="article properties">
      <h1 tabIndex={-1}>{title}</h1>
      <p class="say">{scenes[0]!.say}</p>
      {BREAKS_PROPERTY.map(({ property, section, rule }) => (
        <section key={property}>
          <h2>
            <span lang="en">{property}</span> ({section})
          </h2>
          <p>{properties[property]}</p>
          <button type="button" onClick={() => showBreach(rule)}>
            {ui.breakIt} <Text>{broken[rule]}</Text>
          </button>
        </section>
      ))}
    </article>
  );
}
