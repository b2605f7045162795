// What the tests of the page run in it, as text: it is no module of theirs.

/** Runs in the page: what is written in a picture beyond its edge, or needs scrolling to be seen. */
export const CUT_OFF = `() => {
  const { top, bottom, left, right } = document.querySelector('.ring svg').getBoundingClientRect();
  const isOutside = box => box.top < top || box.bottom > bottom || box.left < left || box.right > right;
  const texts = [...document.querySelectorAll('.server text, .server .votes')];
  const logs = document.querySelector('.scroll');
  return [
    ...texts.filter(text => isOutside(text.getBoundingClientRect())).map(text => text.textContent),
    ...(logs.scrollWidth > logs.clientWidth + 1 ? ['logs'] : []),
  ];
}`;

/** Runs in the page: the parts of a question, and of the picture that it is about, that are beyond the window. */
const OUT_OF_SIGHT = `() => {
  const floor = document.querySelector('footer').getBoundingClientRect().top;
  return ['.answers', '.logs table', '.server .body'].filter(name => {
    const { top, bottom } = document.querySelector(name).getBoundingClientRect();
    return top < 0 || bottom > floor + 1;
  });
}`;

/**
 * Runs in the page: a person who presses Next once for each stop and each lesson, and once more before answering a
 * question. Gives for each lesson the stops that were shown, what was out of sight, and the messages that were drawn at
 * both ends of their way. The page's pictures come from here, a second apart, and none is painted.
 */
export function walkThrough(lessons: number): string {
  return `(async () => {
    document.documentElement.style.visibility = 'hidden';
    const rest = new CSSStyleSheet();
    rest.replaceSync('.lanes, .happened, .what-if { display: none } * { animation: none !important }');
    document.adoptedStyleSheets.push(rest);
    const all = name => [...document.querySelectorAll(name)];
    const turn = () => new Promise(resolve => setTimeout(resolve));
    const main = document.querySelector('.walk .main');
    let [now, seen] = [0, null];
    const look = () => {
      for (const { dataset: { id, way } } of all('.letter')) {
        if (way <= 0) seen.left.add(Number(id));
        if (way >= 1) seen.arrived.add(Number(id));
      }
    };
    window.requestAnimationFrame = draw => scheduler.postTask(() => (look(), draw(now += 1000)));
    const place = () => all('h1, .fine span').map(part => part.textContent).join();
    const press = async () => {
      const before = place();
      main.click();
      while (place() === before || main.textContent.includes('Skip')) await turn();
      await turn();
    };
    const results = [];
    while (results.length < ${lessons}) {
      seen = { stops: [], hidden: new Set(), left: new Set(), arrived: new Set() };
      for (let isLast = false; !isLast; await press()) {
        look();
        seen.stops.push(all('.stops button').findIndex(stop => stop.hasAttribute('aria-current')));
        for (const what of (${CUT_OFF})()) seen.hidden.add(what);
        if (all('.ask').length > 0) {
          main.click();
          await turn();
          for (const what of (${OUT_OF_SIGHT})()) seen.hidden.add(what + ' at stop ' + seen.stops.at(-1));
          all('.answers button')[0].click();
          await turn();
          if (all('.why strong').length === 0) seen.hidden.add('the answer');
        }
        isLast = main.textContent.includes('Next lesson');
      }
      results.push(Object.fromEntries(Object.entries(seen).map(([name, list]) => [name, [...list]])));
    }
    return results;
  })()`;
}

/** Runs in the page, after the scrolling that is due: the selectors of elements outside the window or under the controls. */
export function notVisible(selectors: readonly string[]): string {
  return `(async () => {
    await new Promise(resolve => setTimeout(resolve));
    const controls = document.querySelector('footer');
    const isHidden = element => {
      const isAbove = controls !== null && !controls.contains(element);
      const floor = isAbove ? controls.getBoundingClientRect().top : innerHeight;
      const { top, bottom, left, right, height } = element.getBoundingClientRect();
      return height === 0 || top < -1 || bottom > floor + 1 || left < 0 || right > innerWidth;
    };
    return ${JSON.stringify(selectors)}.filter(name => [...document.querySelectorAll(name)].some(isHidden));
  })()`;
}

/** Runs in the page: a reader who presses Next this many times, answers each question, and never scrolls. */
export function readLesson(scenes: number): string {
  return `(async () => {
    const all = name => [...document.querySelectorAll(name)];
    const turn = () => new Promise(resolve => setTimeout(resolve));
    const main = document.querySelector('.walk .main');
    const stop = () => all('.stops button').findIndex(one => one.hasAttribute('aria-current'));
    let now = performance.now();
    window.requestAnimationFrame = draw => scheduler.postTask(() => draw(now += 1000));
    const seen = { stops: [], hidden: [], verdicts: [] };
    while (seen.stops.length < ${scenes}) {
      all('.ask .answers button')[0]?.click();
      await turn();
      const before = stop();
      main.click();
      while (stop() === before || main.textContent.includes('Skip')) await turn();
      await turn();
      const hidden = await ${notVisible(['.say', '.verdict .broken', '.holds', '.harm'])};
      seen.stops.push(stop());
      seen.hidden.push(...hidden.map(name => name + ' at stop ' + stop()));
      seen.verdicts.push(...all('.verdict .broken').map(one => one.textContent));
    }
    return seen;
  })()`;
}

/** Before the page runs: keeps hold of the worker that it makes. */
export const KEEP_WORKER = `(() => {
  const Original = Worker;
  Worker = function (...args) { return (window.engine = new Original(...args)); };
})()`;

/** Runs in the page and asks its worker for one step after the other; nothing is drawn. */
export function hashesBack(from: number): string {
  return `(async () => {
    const ask = (wish, ...args) => new Promise(resolve => {
      engine.onmessage = ({ data }) => resolve(data.value);
      engine.postMessage({ id: 0, wish, args, home: '' });
    });
    await ask('open', { lesson: 'sandbox', step: ${from}, settings: { servers: 3 } });
    const hashes = [];
    for (let n = ${from}; n >= 0; n--) hashes.push((await ask('go', n)).frame.hash);
    return hashes;
  })()`;
}

/** Runs in the page: somebody lets go of a file over it. */
export function dropped(log: string): string {
  return `(() => {
    const files = new DataTransfer();
    files.items.add(new File([${JSON.stringify(log)}], 'lab.log'));
    document.body.dispatchEvent(new DragEvent('drop', { dataTransfer: files, bubbles: true, cancelable: true }));
  })()`;
}
