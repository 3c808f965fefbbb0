// Elements, made and changed without markup: whatever text comes from a producer stays text.

/** @typedef {string | number | Node | null | undefined | false} Child */

const svgNames = new Set(['svg', 'path', 'rect', 'line', 'text', 'title', 'g']);

/**
 * Makes an element.
 * @param {string} name of the tag, with classes after dots
 * @param {Record<string, string | number> | null} [attributes]
 * @param {...Child} children
 * @returns {HTMLElement}
 */
export function el(name, attributes, ...children) {
  const [tag, ...classes] = name.split('.');
  const made = svgNames.has(tag) ? document.createElementNS('http://www.w3.org/2000/svg', tag) : document.createElement(tag);
  if (classes.length > 0) made.setAttribute('class', classes.join(' '));
  for (const [key, value] of Object.entries(attributes ?? {})) made.setAttribute(key, String(value));
  for (const child of children) if (child !== null && child !== undefined && child !== false) made.append(child instanceof Node ? child : String(child));
  return /** @type {HTMLElement} */ (made);
}

/**
 * Sets an element's text, and leaves it alone if it has that already, so that a selection stays.
 * @param {Element} element
 * @param {string} text
 */
export function say(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

/**
 * Shows one child for each item, and keeps those that are still needed: what is focused or selected stays so.
 * @template T
 * @param {Element} parent
 * @param {T[]} items
 * @param {(item: T) => string} key
 * @param {(item: T) => {element: Element, show: (item: T) => void}} make
 */
export function each(parent, items, key, make) {
  /** @type {Map<string, {element: Element, show: (item: T) => void}>} */
  const old = rows.get(parent) ?? new Map();
  const now = new Map();
  let at = parent.firstElementChild;
  for (const item of items) {
    let name = key(item);
    while (now.has(name)) name += ' again'; // or one row would stand for both, and another one stay for ever
    const row = old.get(name) ?? make(item);
    row.show(item);
    now.set(name, row);
    if (row.element === at) at = at.nextElementSibling;
    else parent.insertBefore(row.element, at);
  }
  for (const [name, row] of old) if (now.get(name) !== row) row.element.remove();
  rows.set(parent, now);
}

/** @type {WeakMap<Element, Map<string, any>>} */
const rows = new WeakMap();
