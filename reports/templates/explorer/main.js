// The controls of the timeline explorer in a report: zooming, panning, filtering and selecting calls. The state of the view is
// kept in the page address, so that a pasted link opens the same view. This file also has the switch for the colour theme.
//
// data.js, lanes.js and draw.js come before this file in the same script, and define the helpers that it uses, such as `$`.

const store = {
  get: () => { try { return localStorage.getItem("schism-theme"); } catch { return null; } },
  set: (v) => { try { localStorage.setItem("schism-theme", v); } catch { /* file:// pages may have no localStorage */ } },
};

function themes(changed) {
  const button = $("theme"), order = ["auto", "light", "dark"];
  const words = { auto: "system setting", light: "light", dark: "dark" };
  let theme = store.get() || "auto";
  const apply = () => {
    document.documentElement.dataset.theme = theme;
    button.setAttribute("aria-label", "Colours: " + words[theme]);
    button.title = "Colours: " + words[theme];
    changed();
  };
  button.hidden = false;
  button.addEventListener("click", () => {
    theme = order[(order.indexOf(theme) + 1) % 3];
    store.set(theme);
    apply();
  });
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", changed);
  apply();
}

// Sets up the explorer. `workloads` has the calls of each workload, and `d` is the one in view. It holds the calls as columns, so
// `d.start[i]` is the start of call `i`. `x` holds the explorer's state.
function explorer(workloads) {
  const canvas = $("x-canvas"), map = $("x-map"), x = { drawn: [], palette: palette() };
  let d;
  let pending = 0, page = 0;
  const findings = workloads.flatMap((one) => one.tables.findings);

  const paint = (quick) => {
    pending = 0;
    draw(canvas, x, quick);
    drawMap(map, x);
  };
  const repaint = () => { if (!pending) pending = requestAnimationFrame(() => paint(false)); };
  const say = (text) => { $("x-said").textContent = text; };

  function regroup(by) {
    x.lanes = group(d, by);
    x.view.lane = 0;
    x.visibleLanes = Math.min(x.lanes.names.length, 24);
    const rows = x.faults.length ? Math.max(...x.faults.map((f) => f.row)) + 1 : 0;
    const each = Math.max(20, Math.min(64, 420 / x.visibleLanes));
    canvas.style.height = TOP + rows * FAULT + x.visibleLanes * each + AXIS + "px";
    refilter();
  }
  function refilter() {
    x.choice = choose(d, x.filter);
    // Recompute the counts for the zoomed-out view. They include only the calls that match the filter.
    x.pyramid = pyramid(d, x.lanes, x.choice);
    OUTCOMES.forEach((name, k) => { $("n-" + name).textContent = grouped(x.choice.counts[k]); });
    say(x.choice.all ? "" : grouped(x.choice.n) + " of " + grouped(d.n) + " operations match");
    changed();
  }
  function changed() {
    remember();
    page = 0;
    if ($("x-list").open) rows();
    repaint();
  }
  function show(from, until) {
    const least = d.tables.timed ? 20 : 4, span = Math.min(Math.max(until - from, least), d.until * 1.02 + 1);
    const middle = (from + until) / 2;
    x.view.from = Math.max(-0.01 * d.until, Math.min(middle - span / 2, d.until * 1.01 - span));
    x.view.until = x.view.from + span;
    changed();
  }
  const zoom = (factor, at) => {
    const { from, until } = x.view, t = at ?? (from + until) / 2;
    show(t - (t - from) * factor, t + (until - t) * factor);
  };
  const move = (share) => {
    const span = x.view.until - x.view.from;
    show(x.view.from + span * share, x.view.until + span * share);
  };
  const timeAt = (px) => x.view.from + (px - LEFT) / x.shape.scale;

  // Saving the view in the page address, and restoring it from there. Nothing is saved while `quiet` is true. The first change
  // adds an entry to the browser's history, so that Back returns to the report.
  let quiet = true, timer = 0, typing = 0;
  const isView = () => location.hash.includes("=");
  function remember() {
    clearTimeout(timer);
    if (quiet) return;
    timer = setTimeout(() => {
      const s = new URLSearchParams(), { filter, view } = x;
      if (d !== workloads[0]) s.set("w", d.workload);
      s.set("t", (Math.max(0, view.from) / 1e6).toFixed(6) + "-" + (view.until / 1e6).toFixed(6));
      s.set("by", x.lanes.by);
      if (filter.q) s.set("q", filter.q);
      if (filter.f !== "") s.set("call", filter.f);
      if (filter.node !== "") s.set("node", filter.node);
      if (filter.finding) s.set("f", filter.finding);
      if (filter.outcomes.includes(false)) s.set("o", filter.outcomes.map((o) => (o ? 1 : 0)).join(""));
      if (filter.hide) s.set("hide", 1);
      if (x.picked >= 0) s.set("op", d.index[x.picked]);
      history[isView() ? "replaceState" : "pushState"](null, "", "#" + s);
    }, 250);
  }
  // Shows the view that these parameters of an address describe. What they leave out has its default.
  function load(parameters) {
    const s = new URLSearchParams(parameters), isNamed = (one) => String(one.n) === s.get("f");
    d = x.d = workloads.find((one) => one.tables.findings.some(isNamed)) || workloads.find((one) => one.workload === s.get("w")) || workloads[0];
    clearTimeout(typing);
    const choice = (id, names, first, value) => {
      $(id).replaceChildren($(id).options[0], ...names.map((name, at) => new Option(name, at + first)));
      $(id).value = value ?? "";
      $(id).selectedIndex = Math.max(0, $(id).selectedIndex);
      return $(id).value;
    };
    x.filter = {
      q: ($("x-q").value = s.get("q") || ""), hide: ($("x-hide").checked = s.has("hide")), finding: ($("x-finding").value = ""),
      f: choice("x-f", d.tables.fs, 0, s.get("call")), node: choice("x-node", d.tables.nodes, 1, s.get("node")),
      outcomes: OUTCOMES.map((name, k) => ($("x-" + name).checked = (s.get("o") || "111")[k] !== "0")),
    };
    Object.assign(x, { view: { from: 0, until: d.until, lane: 0 }, faults: faultRows(d), picked: -1 });
    x.whole = pyramid(d, { lane: new Uint16Array(d.n), names: [""] }, { chosen: new Uint8Array(d.n).fill(1) });
    $("x-workload").value = d.workload;
    const finding = d.tables.findings.find(isNamed);
    if (finding) x.filter.finding = $("x-finding").value = String(finding.n);
    regroup($("x-group").value = Object.hasOwn(GROUPS, s.get("by")) ? s.get("by") : d.tables.nodes.length ? "node" : "process");
    panel();
    if (finding) showProof(finding);
    const [from, until] = (s.get("t") || "").split("-").map((t) => +t * 1e6);
    if (until > from) show(from, until);
    const op = s.get("op") === null ? -1 : ofIndex(d, +s.get("op"));
    if (op >= 0) pick(op, true);
  }
  // Follows the address. A link to another part of the report leaves the view as it is.
  function recall() {
    clearTimeout(timer);
    if (d && location.hash && !isView()) return;
    quiet = true;
    load(isView() ? location.hash.slice(1) : "");
    quiet = false;
    if (!isView()) return;
    $("explorer").scrollIntoView({ behavior: "instant" });
    canvas.focus({ preventScroll: true });
  }

  // Shows a finding without any other filter, which could hide its calls.
  const openFinding = (n) => load({ f: n, by: x.lanes.by });
  function showProof(finding) {
    let from = finding.at, until = finding.at;
    for (const i of finding.calls) {
      from = Math.min(from, d.start[i]);
      // If the outcome of a call is unknown, its end time means nothing, so use its start.
      until = Math.max(until, d.outcome[i] === INFO ? d.start[i] : d.end[i]);
    }
    const span = Math.max(until - from, d.tables.timed ? 2000 : 10);
    show(from - span * 0.3, until + span * 0.3);
    if (finding.calls.length) near(finding.calls.find((i) => d.index[i] === finding.wrong) ?? finding.calls[0]);
    say("Finding " + finding.n + ": " + finding.title);
  }

  // Selecting a call.
  function near(i) {
    const lane = x.lanes.lane[i];
    if (lane < x.view.lane) x.view.lane = lane;
    if (lane >= x.view.lane + x.visibleLanes) x.view.lane = lane - x.visibleLanes + 1;
    if (d.start[i] >= x.view.from && d.start[i] <= x.view.until) return;
    const half = (x.view.until - x.view.from) / 2;
    show(d.start[i] - half, d.start[i] + half);
  }
  function pick(i, look) {
    x.picked = i;
    if (look) near(i);
    panel();
    changed();
  }
  function line(parent, text, strong) {
    const p = document.createElement("p");
    if (strong) {
      const b = document.createElement("code");
      b.textContent = text;
      p.append(b);
    } else p.textContent = text;
    parent.append(p);
  }
  function panel() {
    const box = $("x-picked"), i = x.picked;
    box.replaceChildren();
    box.hidden = i < 0;
    if (i < 0) return;
    const ended = d.length[i] > 0, k = d.outcome[i], t = d.tables;
    line(box, d.text(i), true);
    const how = k === OK ? "ok" : k === FAIL ? "fail, certainly did not happen" : "info, may or may not have happened";
    const sentence = `Operation ${d.index[i]} by process ${d.process[i]}${d.node[i] ? " on " + d.nodeName(i) : ""}: ${how}${d.why(i) ? " (" + d.why(i) + ")" : ""}.`;
    line(box, sentence);
    if (t.timed) {
      const wall = t.epoch === null ? "" : `, ${new Date(t.epoch + d.start[i] / 1000).toISOString()}`;
      line(box, ended ? `From ${clock(d, d.start[i])} to ${clock(d, d.end[i])} (${lasting(d.length[i] - 1)})${wall}.` : `From ${clock(d, d.start[i])}; no end recorded${wall}.`);
    }
    const during = x.faults.filter((f) => f.from <= d.end[i] && f.until >= d.start[i]);
    if (during.length) line(box, "During: " + during.map((f) => `${f.label} (${f.how})`).join("; ") + ".");
    else if (t.faults_known) line(box, "No fault was active at the time.");
    const of = t.findings.filter((f) => f.ops.includes(d.index[i]));
    for (const f of of) line(box, `${f.wrong === d.index[i] ? "Shows the harm of" : "Part of the proof of"} finding ${f.n} (${f.title}).`);
    say(d.text(i) + ". " + sentence);
  }
  function step(direction, same) {
    const from = x.picked >= 0 ? x.picked : firstFrom(d, x.view.from) - (direction > 0 ? 1 : 0);
    for (let i = from + direction; i >= 0 && i < d.n; i += direction) {
      if (x.choice.chosen[i] && (x.picked < 0 || same(i))) return pick(i, true);
    }
    say("no more operations in that direction");
  }
  const alongKey = (i) => d.key[i] === d.key[x.picked];
  const alongLane = (i) => x.lanes.lane[i] === x.lanes.lane[x.picked];
  function nextFinding(direction) {
    if (!findings.length) return say("there are no findings");
    const at = findings.findIndex((f) => String(f.n) === x.filter.finding);
    openFinding(findings.at(at < 0 ? Math.min(0, direction) : (at + direction) % findings.length).n);
  }
  // Returns the call at a pixel, or -1. `x.drawn` has five numbers for each drawn call: the call, and the bounds of its box.
  function hit(px, py) {
    for (let at = x.drawn.length - 5; at >= 0; at -= 5) {
      const [i, from, to, y, h] = x.drawn.slice(at, at + 5);
      if (px >= from - 3 && px <= to + 3 && py >= y - 1 && py <= y + h + 1) return i;
    }
    // The pointer is not on a drawn call, for example because the view is zoomed out. Among the calls that began nearby, prefer
    // unknown outcomes, then failures. Break ties by taking the call that began closest to the pointer.
    const lane = x.view.lane + Math.floor((py - x.shape.top) / x.shape.laneHeight), t = timeAt(px);
    const reach = 6 / x.shape.scale, last = firstFrom(d, t + reach);
    let best = -1;
    for (let i = firstFrom(d, t - reach); i < last; i++) {
      if (x.lanes.lane[i] !== lane || !x.choice.chosen[i]) continue;
      const closer = best < 0 || Math.abs(d.start[i] - t) < Math.abs(d.start[best] - t);
      if (best < 0 || d.outcome[i] > d.outcome[best] || (d.outcome[i] === d.outcome[best] && closer)) best = i;
    }
    return best;
  }

  // The table lists the calls in view as text, for users who cannot see the drawing.
  const PAGE = 100;
  function rows() {
    const inView = [];
    let n = 0;
    open(d, x.view.from, x.view.until, (i) => {
      if (!x.choice.chosen[i]) return;
      if (n >= page * PAGE && inView.length < PAGE) inView.push(i);
      n++;
    });
    const body = $("x-body");
    body.replaceChildren(...inView.map((i) => {
      const row = document.createElement("tr");
      const cell = (text, kind) => {
        const td = document.createElement("td");
        const bdi = document.createElement("bdi");
        bdi.textContent = text;
        if (kind) td.className = kind;
        td.append(bdi);
        row.append(td);
      };
      cell(d.index[i], "num");
      cell("p" + d.process[i]);
      cell(d.nodeName(i));
      cell(d.text(i));
      cell(OUTCOMES[d.outcome[i]] + (d.why(i) ? ": " + d.why(i) : ""));
      cell(clock(d, d.start[i]) + "–" + (d.length[i] ? clock(d, d.end[i]) : "…"), "mono");
      return row;
    }));
    const first = n ? page * PAGE + 1 : 0;
    $("x-rows").textContent = `Operations ${grouped(first)}–${grouped(page * PAGE + inView.length)} of ${grouped(n)} that match the filter in this view`;
    $("x-before").disabled = page === 0;
    $("x-after").disabled = (page + 1) * PAGE >= n;
  }

  // Handlers for the pointer, the keyboard and the form controls.
  canvas.addEventListener("wheel", (e) => {
    if (e.ctrlKey || e.metaKey || document.activeElement === canvas || e.altKey) {
      e.preventDefault();
      zoom(e.deltaY > 0 ? 1.25 : 0.8, timeAt(e.offsetX));
    }
  }, { passive: false });
  let drag = null;
  canvas.addEventListener("pointerdown", (e) => {
    drag = { x: e.offsetX, y: e.offsetY, from: x.view.from, until: x.view.until, moved: false, box: e.shiftKey };
    canvas.setPointerCapture(e.pointerId);
  });
  canvas.addEventListener("pointermove", (e) => {
    if (!drag) return;
    const by = e.offsetX - drag.x;
    drag.moved ||= Math.abs(by) > 3 || Math.abs(e.offsetY - drag.y) > 8;
    if (!drag.moved) return;
    if (drag.box) {
      x.brush = { from: drag.x, to: e.offsetX };
      repaint();
    } else {
      const lanes = Math.round((drag.y - e.offsetY) / x.shape.laneHeight);
      if (lanes) {
        x.view.lane = Math.max(0, Math.min(x.lanes.names.length - x.visibleLanes, x.view.lane + lanes));
        drag.y = e.offsetY;
      }
      show(drag.from - by / x.shape.scale, drag.until - by / x.shape.scale);
    }
  });
  canvas.addEventListener("pointerup", (e) => {
    const ended = drag;
    drag = null;
    x.brush = null;
    if (!ended) return;
    if (!ended.moved) return pick(hit(e.offsetX, e.offsetY), false);
    if (ended.box) {
      const [a, b] = [timeAt(ended.x), timeAt(e.offsetX)];
      show(Math.min(a, b), Math.max(a, b));
    }
  });
  canvas.addEventListener("dblclick", (e) => {
    const i = hit(e.offsetX, e.offsetY);
    if (i < 0) return;
    pick(i, false);
    const span = Math.max(d.end[i] - d.start[i], 500);
    show(d.start[i] - span, d.end[i] + span);
  });
  map.addEventListener("pointerdown", (e) => {
    const t = ((e.offsetX - LEFT) / (map.clientWidth - LEFT - 8)) * d.until, half = (x.view.until - x.view.from) / 2;
    show(t - half, t + half);
  });
  const keys = {
    "+": () => zoom(0.5), "=": () => zoom(0.5), "-": () => zoom(2), 0: () => show(0, d.until),
    ArrowLeft: () => (x.picked >= 0 ? step(-1, alongLane) : move(-0.2)),
    ArrowRight: () => (x.picked >= 0 ? step(1, alongLane) : move(0.2)),
    ArrowUp: () => { x.view.lane = Math.max(0, x.view.lane - 1); changed(); },
    ArrowDown: () => { x.view.lane = Math.max(0, Math.min(x.lanes.names.length - x.visibleLanes, x.view.lane + 1)); changed(); },
    Home: () => { x.picked = -1; show(0, x.view.until - x.view.from); panel(); },
    End: () => { x.picked = -1; show(d.until - (x.view.until - x.view.from), d.until); panel(); },
    Enter: () => (x.picked < 0 ? step(1, () => true) : panel()), Escape: () => pick(-1, false),
    "[": () => step(-1, alongKey), "]": () => step(1, alongKey),
    n: () => nextFinding(1), N: () => nextFinding(-1), "/": () => $("x-q").focus(),
  };
  canvas.addEventListener("keydown", (e) => {
    if (e.ctrlKey || e.metaKey || e.altKey || !keys[e.key]) return;
    e.preventDefault();
    keys[e.key]();
  });
  $("x-workload").append(...workloads.map((one) => new Option(one.workload, one.workload)));
  $("x-finding").append(...findings.map((finding) => new Option(finding.n + " · " + finding.title, finding.n)));
  $("x-bar").addEventListener("submit", (e) => e.preventDefault());
  const on = (id, event, f) => $(id).addEventListener(event, f);
  on("x-workload", "change", (e) => load({ w: e.target.value }));
  on("x-group", "change", (e) => regroup(e.target.value));
  on("x-f", "change", (e) => { x.filter.f = e.target.value; refilter(); });
  on("x-node", "change", (e) => { x.filter.node = e.target.value; refilter(); });
  on("x-finding", "change", (e) => {
    if (e.target.value) return openFinding(e.target.value);
    x.filter.finding = "";
    refilter();
  });
  on("x-q", "input", (e) => { clearTimeout(typing); typing = setTimeout(() => { x.filter.q = e.target.value; refilter(); }, 150); });
  OUTCOMES.forEach((name, k) => on("x-" + name, "change", (e) => { x.filter.outcomes[k] = e.target.checked; refilter(); }));
  on("x-hide", "change", (e) => { x.filter.hide = e.target.checked; changed(); });
  on("x-in", "click", () => zoom(0.5));
  on("x-out", "click", () => zoom(2));
  on("x-all", "click", () => show(0, d.until));
  on("x-list", "toggle", () => { page = 0; if ($("x-list").open) rows(); });
  on("x-before", "click", () => { page--; rows(); });
  on("x-after", "click", () => { page++; rows(); });
  on("x-png", "click", () => {
    const a = document.createElement("a");
    a.download = "schism-" + (d.tables.run || "timeline") + ".png";
    a.href = canvas.toDataURL("image/png");
    a.click();
  });
  addEventListener("hashchange", recall);
  // A link to the address that is already open changes nothing by itself.
  for (const link of document.querySelectorAll("a.open")) link.addEventListener("click", () => { if (link.hash === location.hash) recall(); });
  recall();
  new ResizeObserver(repaint).observe(canvas);
  paint(false);
  return { x, paint, repaint };
}

async function start() {
  let made = null;
  themes(() => {
    if (!made) return;
    made.x.palette = palette();
    made.repaint();
  });
  addEventListener("beforeprint", () => document.querySelectorAll("details").forEach((one) => { one.open = true; }));
  // A diagram that is wider than the screen begins at the call that shows the harm.
  for (const wrong of document.querySelectorAll(".scroll svg .wrong")) {
    const frame = wrong.closest(".scroll"), [own, all] = [wrong, frame].map((one) => one.getBoundingClientRect());
    if (own.right > all.right) frame.scrollLeft = Math.min(own.right - all.right + 16, own.left - all.left - 8);
  }
  const sources = [...document.querySelectorAll(".calls-data")];
  if (!sources.length) return;
  try {
    const workloads = await Promise.all(sources.map(async ({ textContent, dataset }) => {
      const d = { ...columnsOf(await unpack(textContent)), workload: dataset.workload };
      addFindings(d, JSON.parse(dataset.findings));
      return d;
    }));
    for (const one of document.querySelectorAll(".script-only")) one.hidden = false;
    made = explorer(workloads);
    // Hooks for tests. `redraw` returns how long a redraw takes. It reads a pixel back to make the browser finish drawing.
    window.schism = {
      redraw: () => {
        const began = performance.now();
        made.paint(false);
        $("x-canvas").getContext("2d").getImageData(0, 0, 1, 1);
        return performance.now() - began;
      },
      calls: workloads[0].n,
      picked: () => made.x.picked,
      drawn: () => made.x.drawn,
    };
  } catch (e) {
    for (const one of document.querySelectorAll("#x")) one.hidden = true;
    const p = document.createElement("p");
    p.className = "note";
    p.textContent = "This browser could not unpack the operations (" + e.message + "). Everything else on this page is complete.";
    $("explorer").append(p);
  }
}
start();
