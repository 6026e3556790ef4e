//! The vDSO: a small shared library that the kernel maps into every process, so that reading the time needs no system call. This
//! module computes the patches that make the vDSO return a wrong time. It also recognises a patched vDSO.
//!
//! There are two kinds of patch. The *shim* is replacement code for the clock functions, and is written into free space at the end
//! of the vDSO's mapping. A *detour* overwrites the start of an original function with a jump into the shim.
//!
//! The kernel gives the same image of the vDSO to all processes of one architecture, at different addresses. Schism never
//! changes the image in its own process. That image is the reference: schism compares the images of other processes with it, and
//! restores them from it.
//!
//! When schism writes to the image of a process through `/proc/PID/mem`, the process gets a private copy of the changed page. So
//! other processes do not change. Children inherit the copy, and `execve` starts with a new image.

use std::{fs, io, ops::Range};

use object::{
    Endianness, Object, ObjectSegment, ObjectSymbol,
    read::elf::{ElfFile64, FileHeader},
};

use super::shim::{self, STATE, Shim, State};

/// Bytes of an image, and their position in it.
pub(super) type Piece = (usize, Vec<u8>);

/// The original image of the vDSO, and the planned changes to it.
pub(super) struct Vdso {
    image: Vec<u8>,
    shim: Shim,
    /// The jumps into the shim, one for the start of each function.
    detours: Vec<Piece>,
    /// The position of the shim. Everything that the vDSO needs at run time lies before this position.
    at: usize,
}

/// The condition of an image: whether schism has changed it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Condition {
    /// The image is as the kernel made it.
    Pristine,
    /// The functions are the kernel's, but the space for the shim contains unknown bytes. If a `State` (the parameters of a
    /// wrong clock) can be decoded from these bytes, they are the remains of an old shim.
    Littered(Option<State>),
    /// The image has our shim.
    Ours(State),
}

impl Vdso {
    /// Returns the vDSO of this process.
    pub(super) fn own() -> io::Result<Self> {
        let place = mapping("self")?
            .ok_or_else(|| io::Error::other("this kernel gives its processes no vDSO"))?;
        let mut image = vec![0; usize::try_from(place.end - place.start).unwrap_or(0)];
        let memory = fs::File::open("/proc/self/mem")?;
        std::os::unix::fs::FileExt::read_exact_at(&memory, &mut image, place.start)?;
        Self::new(image, shim::shim()).map_err(io::Error::other)
    }

    fn new(image: Vec<u8>, shim: Shim) -> Result<Self, String> {
        let elf = ElfFile64::<Endianness>::parse(&*image).map_err(|e| format!("the vDSO: {e}"))?;
        let machine = elf.elf_header().e_machine(elf.endian());
        if machine != shim::MACHINE {
            return Err(format!(
                "the vDSO is for another architecture ({})",
                machine.0
            ));
        }
        let at = place(&elf, image.len(), shim.code.len())?;
        let mut detours = Vec::new();
        for (name, function) in &shim.functions {
            let symbol = elf.dynamic_symbols().find(|s| s.name() == Ok(*name));
            let from = symbol.ok_or_else(|| format!("the vDSO has no {name}"))?;
            let from = usize::try_from(from.address()).unwrap_or(usize::MAX);
            let jump = shim::detour(from, at + function)
                .filter(|jump| from.checked_add(jump.len()).is_some_and(|end| end <= at))
                .ok_or_else(|| format!("{name} cannot be redirected"))?;
            detours.push((from, jump));
        }
        Ok(Self {
            shim,
            detours,
            at,
            image,
        })
    }

    /// Returns the length of the mapping in bytes.
    pub(super) fn len(&self) -> usize {
        self.image.len()
    }

    /// Returns the position of the shim's state, which has the parameters of the wrong clock.
    pub(super) fn state(&self) -> usize {
        self.at + self.shim.state()
    }

    /// Returns the position of `clock_gettime`. In a copy of the image, the function can be called at this position.
    pub(super) fn clock_gettime(&self) -> usize {
        self.detours[0].0
    }

    /// Returns the condition of an image. Fails if another program has changed it, or if it is for another architecture.
    pub(super) fn condition(&self, image: &[u8]) -> Result<Condition, String> {
        if image.len() != self.image.len() {
            return Err("its vDSO differs from that of schism; is it a 32-bit program?".into());
        }
        let led = self
            .detours
            .iter()
            .filter(|(from, jump)| image[*from..].starts_with(jump))
            .count();
        let mut expected = self.image.clone();
        let room = self.room();
        expected[room.clone()].copy_from_slice(&image[room.clone()]);
        if led > 0 {
            for (from, jump) in &self.detours {
                expected[*from..*from + jump.len()].copy_from_slice(jump);
            }
        }
        if expected != image {
            return Err(
                "its vDSO has been changed by something else, such as another fault injector"
                    .into(),
            );
        }
        let code = &self.shim.code[..self.shim.state()];
        let state = State::decode(&image[self.state()..self.state() + STATE]);
        match state {
            Some(state) if led > 0 && image[self.at..].starts_with(code) => {
                Ok(Condition::Ours(state))
            }
            _ if led > 0 => Err("its vDSO was patched by another version of schism".into()),
            _ if image[room.clone()] == self.image[room] => Ok(Condition::Pristine),
            state => Ok(Condition::Littered(state)),
        }
    }

    /// Returns the range of bytes that the shim occupies in an image.
    fn room(&self) -> Range<usize> {
        self.at..self.at + self.shim.code.len()
    }

    /// Returns the shim with this state. The shim must be written to an image before the detours that jump into it.
    pub(super) fn shim(&self, state: &State) -> Piece {
        let mut code = self.shim.code.to_vec();
        let at = self.shim.state();
        code[at..].copy_from_slice(&state.encode());
        (self.at, code)
    }

    /// Returns the jumps into the shim.
    pub(super) fn detours(&self) -> &[Piece] {
        &self.detours
    }

    /// Returns the original bytes that the detours overwrite at the start of each function.
    pub(super) fn originals(&self) -> Vec<Piece> {
        let original =
            |(from, jump): &Piece| (*from, self.image[*from..*from + jump.len()].to_vec());
        self.detours.iter().map(original).collect()
    }

    /// Returns the original bytes that the shim overwrites.
    pub(super) fn nothing(&self) -> Piece {
        (self.at, self.image[self.room()].to_vec())
    }

    /// Returns whether `at`, the position of a thread's next instruction, lies in the middle of a detour or of the instructions
    /// that a detour replaces.
    pub(super) fn in_a_way_in(&self, at: usize) -> bool {
        let inside = |(from, jump): &Piece| *from < at && at < from + jump.len();
        self.detours.iter().any(inside)
    }

    /// Returns whether `at`, the position of a thread's next instruction, lies inside the shim.
    pub(super) fn in_shim(&self, at: usize) -> bool {
        self.room().contains(&at)
    }
}

/// Returns the position at which the shim will begin. If the mapping has enough space, the shim goes after the whole ELF file.
/// Otherwise, it goes right after the file's segments, which are the only parts that running programs use.
fn place(elf: &ElfFile64<'_>, mapped: usize, length: usize) -> Result<usize, String> {
    let segments = elf.segments().map(|s| s.address() + s.size()).max();
    let header = elf.elf_header();
    let endian = elf.endian();
    let sections = header.e_shoff(endian)
        + u64::from(header.e_shnum(endian)) * u64::from(header.e_shentsize(endian));
    let segments = segments.ok_or("the vDSO has no segments")?;
    let room = |end: u64| {
        let at = usize::try_from(end).ok()?.next_multiple_of(64);
        (at.checked_add(length)? <= mapped).then_some(at)
    };
    // It is safe to overwrite the section headers: only debuggers read them, and running programs do not.
    room(segments.max(sections))
        .or_else(|| room(segments))
        .ok_or_else(|| "the vDSO has no free space after its code".to_owned())
}

/// Returns the address range of a process's vDSO; `None` if the process has no vDSO, as is the case for kernel threads.
pub(super) fn mapping(process: &str) -> io::Result<Option<Range<u64>>> {
    let maps = fs::read_to_string(format!("/proc/{process}/maps"))?;
    let line = maps.lines().find(|line| line.ends_with("[vdso]"));
    let range = line.and_then(|line| {
        let (low, high) = line.split_once(' ')?.0.split_once('-')?;
        let hex = |text| u64::from_str_radix(text, 16).ok();
        Some(hex(low)?..hex(high)?)
    });
    Ok(range)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changed(vdso: &Vdso, pieces: &[Piece]) -> Vec<u8> {
        let mut image = vdso.image.clone();
        for (at, bytes) in pieces {
            image[*at..*at + bytes.len()].copy_from_slice(bytes);
        }
        image
    }

    #[test]
    fn the_vdso_of_this_process_is_pristine_and_has_room_for_the_shim() {
        let vdso = Vdso::own().unwrap();
        assert_eq!(vdso.condition(&vdso.image), Ok(Condition::Pristine));
        assert!(vdso.image[vdso.room()].iter().all(|byte| *byte == 0));
    }

    #[test]
    fn our_patch_is_recognised_and_can_be_fully_reverted() {
        let vdso = Vdso::own().unwrap();
        let state = State {
            turn: 0,
            name: "f1".into(),
            skew: super::super::skew::Skew::new(5, 0.0, 0),
        };
        let mut pieces = vec![vdso.shim(&state)];
        pieces.extend_from_slice(vdso.detours());
        let image = changed(&vdso, &pieces);
        assert_eq!(vdso.condition(&image), Ok(Condition::Ours(state.clone())));
        pieces.extend(vdso.originals());
        assert_eq!(
            vdso.condition(&changed(&vdso, &pieces)),
            Ok(Condition::Littered(Some(state)))
        );
        pieces.push(vdso.nothing());
        assert_eq!(changed(&vdso, &pieces), vdso.image);
    }

    #[test]
    fn an_image_patched_by_another_program_is_refused() {
        let vdso = Vdso::own().unwrap();
        let mut image = vdso.image.clone();
        image[vdso.clock_gettime()] ^= 0xff;
        assert!(
            vdso.condition(&image)
                .unwrap_err()
                .contains("something else")
        );
        assert!(vdso.condition(&image[1..]).unwrap_err().contains("32-bit"));
        assert!(Vdso::new(vec![0; 8192], shim::shim()).is_err());
    }
}
