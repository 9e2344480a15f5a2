//! The shapes that the JSON records of one part have, each with its layout.

use super::layout::Layout;
use crate::compat::column::Table;
use crate::decode::document::may_be_envelope;
use crate::decode::shape::Shape;
use crate::map::mapping::Mapping;

/// What may be done in vain before the first record is read, in tries of a shape.
const CREDIT: isize = 64;
/// What a record saves on the short way, and what learning a shape costs, in the same unit.
const SAVED: isize = 3;
const LEARNING: isize = 12;

pub(super) struct Shapes<'b> {
    /// The one that was used last stands first.
    known: Vec<(Shape<'b>, Layout<'b>)>,
    /// Records of ever other shapes are faster the long way.
    credit: isize,
}

impl<'b> Shapes<'b> {
    pub(super) fn new() -> Self {
        Self { known: Vec::new(), credit: CREDIT }
    }

    /// The layout of a record, with its fields; none for any doubt.
    #[inline]
    pub(super) fn read<T: Table>(&mut self, mapping: &Mapping<T>, bytes: &'b [u8]) -> Option<&Layout<'b>> {
        if self.credit < 0 || may_be_envelope(bytes) {
            return None;
        }
        let text = str::from_utf8(bytes).ok()?;
        let fits = |(shape, layout): &mut (Shape<'b>, Layout<'b>)| {
            shape.read(text, &mut layout.values, &mut layout.texts).is_some()
        };
        let nth = self.known.iter_mut().position(fits).or_else(|| self.learn(mapping, text))?;
        self.credit += SAVED - nth.cast_signed();
        if nth > 0 {
            self.known[..=nth].rotate_right(1);
        }
        Some(&self.known[0].1)
    }

    #[cold]
    fn learn<T: Table>(&mut self, mapping: &Mapping<T>, text: &'b str) -> Option<usize> {
        self.credit -= LEARNING;
        let (shape, names) = Shape::of(text)?;
        let mut layout = Layout::of(mapping, &Vec::from_iter(names.iter().map(|name| (&**name, None))))?;
        shape.read(text, &mut layout.values, &mut layout.texts)?;
        self.known.push((shape, layout));
        Some(self.known.len() - 1)
    }
}
