// Builds elements and updates them in place. Strings only ever become text nodes: nothing in the console parses HTML.

const SVG_TAGS = new Set(["svg", "path", "rect", "line", "title"]);

/** `h("a.button", { href }, "Open")`. Attributes are optional; children that are null, false or empty are left out. */
export function h(selector, ...children) {
  const [tag, ...classes] = selector.split(".");
  const element = SVG_TAGS.has(tag) ? document.createElementNS("http://www.w3.org/2000/svg", tag) : document.createElement(tag);
  element.classList.add(...classes.filter(Boolean));
  const attributes = children[0]?.constructor === Object ? children.shift() : {};
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element[name] = value;
    else if (value != null && value !== false) element.setAttribute(name, value === true ? "" : value);
  }
  return fill(element, children);
}

/** Replaces the children of `parent`. */
export function fill(parent, ...children) {
  parent.replaceChildren(...children.flat(Infinity).filter((child) => child || child === 0));
  return parent;
}

/**
 * As `fill`, but touches only what differs, so that focus, selection and scrolling survive a refresh.
 * For content without form fields. An element is never reused for another `data-key`: a focused button keeps its meaning.
 */
export function patch(parent, ...children) {
  const [current, wanted] = [[...parent.childNodes], [...h("div", children).childNodes]];
  current.slice(wanted.length).forEach((node) => node.remove());
  wanted.forEach((node, index) => (current[index] ? update(current[index], node) : parent.append(node)));
}

function update(node, wanted) {
  if (node.nodeName !== wanted.nodeName || node.dataset?.key !== wanted.dataset?.key) return node.replaceWith(wanted);
  if (node.nodeType === Node.TEXT_NODE) {
    if (node.data !== wanted.data) node.data = wanted.data;
    return;
  }
  for (const name of node.getAttributeNames()) if (!wanted.hasAttribute(name)) node.removeAttribute(name);
  for (const { name, value } of wanted.attributes) if (node.getAttribute(name) !== value) node.setAttribute(name, value);
  node.onclick = wanted.onclick;
  patch(node, [...wanted.childNodes]);
}

let ids = 0;

/** An id that no other element has. */
export const uniqueId = () => `id-${++ids}`;

/** The address of a page: `href("services", "wallet")`. */
export const href = (...parts) => `#/${parts.map(encodeURIComponent).join("/")}`;

/** Text whose `words in backticks` are code. */
export function prose(text) {
  return text.split(/`([^`]+)`/).map((part, index) => (index % 2 ? h("code", part) : part));
}
