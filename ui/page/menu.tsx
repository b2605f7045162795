import { visit } from './opening.ts';
import { lesson, words } from './store.ts';

export function Menu() {
  const { groups, lessons, ui } = words.value;
  return (
    <nav class="menu" aria-label={ui.lessons}>
      {groups.map(([name, ids]) => (
        <section key={name}>
          <h2>{name}</h2>
          <ul>
            {ids.map(id => (
              <li key={id}>
                <button
                  type="button"
                  aria-current={id === lesson.value ? 'page' : undefined}
                  onClick={() => visit(id)}
                >
                  <strong>{lessons[id]?.title}</strong>
                  <span>{lessons[id]?.goal}</span>
                </button>
              </li>
            ))}
          </ul>
        </section>
      ))}
      <p class="keys">{ui.keys}</p>
    </nav>
  );
}
