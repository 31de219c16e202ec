//! A vector of 64-bit floats, for the scaled coordinates of clipping. glam's would lengthen every game's build.

use std::ops::{Add, Mul, Neg, Sub};

#[derive(Clone, Copy)]
pub(super) struct Wide {
    pub(super) x: f64,
    pub(super) y: f64,
}

impl Wide {
    pub(super) fn new(x: f64, y: f64) -> Self {
        Self { x, y }
    }

    pub(super) fn dot(self, other: Self) -> f64 {
        self.x * other.x + self.y * other.y
    }

    pub(super) fn length(self) -> f64 {
        self.dot(self).sqrt()
    }

    /// Turned by a right angle, from the x axis towards the y axis.
    pub(super) fn perp(self) -> Self {
        Self::new(-self.y, self.x)
    }

    pub(super) fn perp_dot(self, other: Self) -> f64 {
        self.perp().dot(other)
    }

    /// Turns `other` by the angle of this unit vector.
    pub(super) fn rotate(self, other: Self) -> Self {
        other * self.x + other.perp() * self.y
    }
}

impl Add for Wide {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self::new(self.x + other.x, self.y + other.y)
    }
}

impl Sub for Wide {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self::new(self.x - other.x, self.y - other.y)
    }
}

impl Neg for Wide {
    type Output = Self;

    fn neg(self) -> Self {
        Self::new(-self.x, -self.y)
    }
}

impl Mul<f64> for Wide {
    type Output = Self;

    fn mul(self, factor: f64) -> Self {
        Self::new(self.x * factor, self.y * factor)
    }
}
