"""Tests that .ci/site keeps links to sources working, and fails on broken ones. Needs mdbook."""

import pathlib
import subprocess

import pytest

SITE = pathlib.Path(__file__).parents[2] / ".ci/site"


def build(folder: pathlib.Path, link: str) -> subprocess.CompletedProcess[str]:
    """Builds the site of a small repository whose guide has this link."""
    files = {
        "README.md": "# Home\n\n## A heading\n",
        "docs/SUMMARY.md": "# Contents\n\n[Home](../README.md)\n\n- [Guide](guide.md)\n",
        "docs/guide.md": f"# Guide\n\n[there]({link})\n\n```text\n[in code](none.md)\n```\n",
        "docs/unlisted.md": "# Unlisted\n",
        "examples/one/a.py": "print(1 < 2)\n",
    }
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    subprocess.run(["git", "init", "--quiet", folder], check=True)
    return subprocess.run([SITE, "--repository", folder, "--out", folder / "site"], capture_output=True, text=True, check=False)


@pytest.mark.parametrize(
    ("link", "page", "text"),
    [
        ("../README.md#a-heading", "index.html", "A heading"),
        ("../examples", "source/examples/one/a.py.html", "print(1 &lt; 2)"),
        ("unlisted.md", "docs/unlisted.html", "Unlisted"),
    ],
)
def test_what_a_page_links_to_is_in_the_site(tmp_path: pathlib.Path, link: str, page: str, text: str) -> None:
    done = build(tmp_path, link)
    assert done.returncode == 0, done.stderr
    assert text in (tmp_path / "site" / page).read_text()


@pytest.mark.parametrize("link", ["none.md", "../examples/none.py", "#no-heading", "../README.md#no-heading"])
def test_a_broken_link_fails(tmp_path: pathlib.Path, link: str) -> None:
    done = build(tmp_path, link)
    assert done.returncode == 1
    assert "broken links" in done.stderr
    assert link.split("/")[-1].replace("README.md", "index.html") in done.stderr


def test_a_folder_with_other_files_is_not_emptied(tmp_path: pathlib.Path) -> None:
    (tmp_path / "mine").touch()
    assert subprocess.run([SITE, "--out", tmp_path], check=False).returncode == 1
    assert (tmp_path / "mine").exists()
