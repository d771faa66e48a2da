// Creates elements. Texts from a broker always stay texts: nothing in this page parses a string as
// markup, and no link is made of such a text.

const SVG = 'http://www.w3.org/2000/svg';

/**
 * An element with attributes, listeners (functions, by the name of their event) and children.
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag
 * @param {Attributes} attributes
 * @param {...Child} children
 */
export function h(tag, attributes = {}, ...children) {
	return fill(document.createElement(tag), attributes, children);
}

/**
 * Like `h`, for SVG.
 * @param {keyof SVGElementTagNameMap} tag
 * @param {Attributes} attributes
 * @param {...Child} children
 */
export function svg(tag, attributes = {}, ...children) {
	return fill(document.createElementNS(SVG, tag), attributes, children);
}

/**
 * @template {Element} E
 * @param {E} element
 * @param {Attributes} attributes
 * @param {Child[]} children
 */
function fill(element, attributes, children) {
	for (const [name, value] of Object.entries(attributes)) {
		if (value === undefined || value === null || value === false) continue;
		if (typeof value === 'function') element.addEventListener(name, value);
		else if (name === 'href' && !String(value).startsWith('#')) throw new Error(`no address: ${value}`);
		else element.setAttribute(name, value === true ? '' : String(value));
	}
	element.append(...nodes(children));
	return element;
}

/**
 * The children as one flat list, without `undefined`, `null` and `false`.
 * @param {Child} child
 * @returns {(Node | string)[]}
 */
export function nodes(child) {
	if (Array.isArray(child)) return child.flatMap(nodes);
	if (child === undefined || child === null || child === false) return [];
	return [typeof child === 'number' ? String(child) : child];
}

/**
 * An element that the page has made, so it has to be there.
 * @template {string} S
 * @param {ParentNode} parent
 * @param {S} selector
 */
export function find(parent, selector) {
	const found = parent.querySelector(selector);
	if (!found) throw new Error(`no element: ${selector}`);
	return /** @type {Found<S>} */ (found);
}

/** @param {Element} parent */
export const childrenOf = (parent) => /** @type {HTMLElement[]} */ ([...parent.children]);

/**
 * The fields of a form that is submitted, without spaces around their values.
 * @param {Event} event
 */
export function submitted(event) {
	const fields = new FormData(/** @type {HTMLFormElement} */ (event.target));
	return Object.fromEntries([...fields].map(([name, value]) => [name, String(value).trim()]));
}

/**
 * Sets a text only if it differs, so that a screen reader does not repeat it.
 * @param {Element} element
 * @param {string | number} text
 */
export function say(element, text) {
	const now = String(text);
	if (element.textContent !== now) element.textContent = now;
}

/**
 * Makes the children of `parent` match `items`. The elements of items that stay are kept, and so
 * is the focus. Children without a key stay in front. `make` builds an element, and `show` updates
 * it.
 * @template T
 * @template {HTMLElement | SVGElement} E
 * @param {Element} parent
 * @param {T[]} items
 * @param {(item: T) => string} key
 * @param {(item: T) => E} make
 * @param {(element: E, item: T) => void} show
 */
export function keyed(parent, items, key, make, show) {
	const focused = document.activeElement;
	const children = /** @type {E[]} */ ([...parent.children]);
	const kept = new Map(children.filter((child) => child.dataset.key).map((child) => [child.dataset.key, child]));
	const first = children.length - kept.size;
	// Remove these elements first. Otherwise the others would be moved in front of them, and lose the
	// focus.
	const wanted = new Set(items.map(key));
	for (const [name, child] of kept) if (!wanted.has(name ?? '')) child.remove();
	items.forEach((item, place) => {
		const name = key(item);
		let element = kept.get(name);
		if (!element) {
			element = make(item);
			element.dataset.key = name;
		}
		show(element, item);
		const there = parent.children[first + place];
		if (there !== element) parent.insertBefore(element, there ?? null);
	});
	// An element that is moved loses the focus.
	if (document.activeElement === document.body && focused instanceof HTMLElement && parent.contains(focused))
		focused.focus({ preventScroll: true });
}

/**
 * A table with a caption; `columns` are `[title, class]`.
 * @param {string} caption
 * @param {string[][]} columns
 * @param {...Child} bodies
 */
export function table(caption, columns, ...bodies) {
	const heads = columns.map(([title, kind]) => {
		const unseen = kind === 'unseen';
		return h(
			'th',
			{ scope: 'col', class: unseen ? undefined : kind },
			unseen ? h('span', { class: 'unseen' }, title) : title,
		);
	});
	return h(
		'div',
		{ class: 'scroll', tabindex: 0, role: 'region', 'aria-label': caption },
		h('table', {}, h('caption', { class: 'unseen' }, caption), h('thead', {}, h('tr', {}, heads)), bodies),
	);
}

/**
 * A cell. Its label is shown when a narrow screen turns the table into a list of cards.
 * @param {string} label
 * @param {string} kind
 * @param {...Child} children
 */
export function cell(label, kind, ...children) {
	return h('td', { class: kind, 'data-label': label }, children);
}

/**
 * A word with a colour and a mark, so that it can be understood without the colour.
 * @param {string} kind
 * @param {string} text
 */
export function pill(kind, text) {
	return h('span', { class: `pill ${kind}` }, text);
}

/**
 * Makes a pill the only child of `parent`, and keeps the element if it has one.
 * @param {Element} parent
 * @param {string} kind
 * @param {string} text
 */
export function showPill(parent, kind, text) {
	if (!parent.firstElementChild) parent.replaceChildren(pill(kind, text));
	const [element] = parent.children;
	element.className = `pill ${kind}`;
	say(element, text);
}

/**
 * A round mark for a severity. A screen reader reads `name`.
 * @param {string} kind
 * @param {string} name
 */
export function mark(kind, name) {
	return h('span', { class: `mark ${kind}`, role: 'img', 'aria-label': name, title: name });
}

/**
 * A labelled control.
 * @param {string} label
 * @param {HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement} control
 * @param {string} [hint]
 */
export function field(label, control, hint) {
	const id = control.id || `f-${control.name}`;
	control.id = id;
	if (hint) control.setAttribute('aria-describedby', `${id}-hint`);
	return h(
		'div',
		{ class: 'field' },
		h('label', { for: id }, label),
		control,
		hint && h('p', { class: 'hint', id: `${id}-hint` }, hint),
	);
}

/**
 * A select of `[value, title]`.
 * @param {string} name
 * @param {string[][]} options
 * @param {string} [chosen]
 * @param {Attributes} listeners
 */
export function select(name, options, chosen, listeners = {}) {
	return h(
		'select',
		{ name, ...listeners },
		options.map(([value, title]) => h('option', { value, selected: value === chosen }, title)),
	);
}

/**
 * Tells the user of a screen reader what happened.
 * @param {string} text
 */
export function announce(text) {
	const said = find(document, '#said');
	said.textContent = '';
	// A screen reader only notices a change, so the old text is removed first.
	requestAnimationFrame(() => {
		said.textContent = text;
	});
}
